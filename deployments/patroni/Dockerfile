# PostgreSQL, Patroni and etcd as on the machines of docs/install/ha-cluster.md, for ../compose/compose.ha.yaml.
# The release of Debian decides the major version of PostgreSQL. Another major version cannot read existing volumes.
ARG DEBIAN_IMAGE=docker.io/library/debian:12-slim
FROM $DEBIAN_IMAGE

RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends etcd-server postgresql python3-venv \
  && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/*
COPY requirements.txt /opt/patroni/
RUN python3 -m venv /opt/patroni \
  && /opt/patroni/bin/pip install --no-cache-dir -r /opt/patroni/requirements.txt \
  && ln -s /usr/lib/postgresql/*/bin /opt/patroni/postgresql \
  && install -d -m 700 -o postgres -g postgres /etc/patroni /var/lib/patroni /run/postgresql
COPY guard-lock watch-disk /opt/patroni/

ENV PATH=/opt/patroni/bin:/opt/patroni/postgresql:/usr/bin:/bin PATRONICTL_CONFIG_FILE=/etc/patroni LANG=C.UTF-8
USER postgres
# PostgreSQL must own its private key, and mounted files belong to a user of the host.
CMD ["sh", "-c", "install -m 600 /settings/* /etc/patroni/ && exec python -I /opt/patroni/watch-disk /etc/patroni"]
