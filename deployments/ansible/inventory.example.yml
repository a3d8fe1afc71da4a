# Copy this file, and enter your values. Relative paths begin at its directory.
# roles/hellojohn/defaults/main.yml lists the other variables. The steps are in docs/install/ha-cluster.md.
all:
  vars:
    hellojohn_host_name: login.example.net
    hellojohn_certificate: fullchain.pem
    hellojohn_certificate_key: privkey.pem
    # Optional: a directory that all machines mount, or s3://BUCKET/PREFIX.
    hellojohn_backup_location: /mnt/backups
  children:
    first_site:
      hosts:
        node1: { ansible_host: 192.0.2.1 }
        node2: { ansible_host: 192.0.2.2 }
        node3: { ansible_host: 192.0.2.3 }
      vars:
        # Optional: a free IP address in the machines' network.
        hellojohn_floating_address: 192.0.2.100
    # Optional: one or three machines elsewhere. See docs/operate/second-site.md.
    # second_site:
    #   hosts:
    #     node4: { ansible_host: 198.51.100.1 }
