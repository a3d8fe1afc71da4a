//! The applications that `--for`, the console and `docs/connect/applications.md` know.

use super::{Application, Step, agents};

/// A web application, as most of them are.
pub(super) const WEB: Application = Application {
    name: "",
    title: "",
    run: None,
    url: "",
    public: false,
    agent: None,
    redirect_uris: &[],
    logout_uris: &[],
    calls_from_browser: false,
    backchannel_logout_uri: None,
    scopes: &["openid", "profile", "email", "roles"],
    knows_addresses: false,
    rights: "",
    steps: &[],
    note: "",
};

/// In alphabetical order, first those that were run.
pub static APPLICATIONS: &[&Application] = &[
    &Application {
        name: "actual",
        title: "Actual Budget",
        run: Some("26.9.0"),
        url: "https://budget.example.com",
        redirect_uris: &["<url>/openid/callback"],
        scopes: &["openid", "profile", "email"],
        // Where it is told no username.
        knows_addresses: true,
        steps: &[Step {
            place: "the environment of the server",
            language: "sh",
            lines: "ACTUAL_LOGIN_METHOD=openid
ACTUAL_OPENID_DISCOVERY_URL=<issuer>
ACTUAL_OPENID_CLIENT_ID=<client>
ACTUAL_OPENID_CLIENT_SECRET=<secret>
ACTUAL_OPENID_SERVER_HOSTNAME=<url>
ACTUAL_USER_CREATION_MODE=login",
        }],
        note: "The first user who logs in becomes the administrator of Actual Budget.",
        ..WEB
    },
    &Application {
        name: "gitea",
        title: "Gitea",
        run: Some("1.25.5"),
        url: "https://git.example.com",
        redirect_uris: &["<url>/user/oauth2/hellojohn/callback"],
        knows_addresses: true,
        rights: "the role `admins` grants administrator rights; `--group-team-map` maps roles to teams",
        steps: &[
            Step {
                place: "a shell on Gitea's host, as Gitea's system user",
                language: "sh",
                lines: "gitea admin auth add-oauth --name hellojohn --provider openidConnect \\
  --key '<client>' --secret '<secret>' \\
  --auto-discover-url '<issuer>/.well-known/openid-configuration' \\
  --scopes '<scopes,>' --group-claim-name roles --admin-group admins",
            },
            Step {
                place: "app.ini",
                language: "ini",
                lines: "[oauth2_client]
ENABLE_AUTO_REGISTRATION = true
ACCOUNT_LINKING = auto",
            },
        ],
        note: "The name `hellojohn` is part of the redirect URI. With `ACCOUNT_LINKING = auto`, Gitea links \
               a user to the existing account with the same email address. Without that line, Gitea first \
               asks for the account's password. Roles apply to a linked account from its second login. \
               Restart Gitea after `update-oauth`.",
        ..WEB
    },
    &Application {
        name: "kubernetes",
        title: "Kubernetes",
        run: Some("1.34.3"),
        public: true,
        redirect_uris: &["http://localhost:8000", "http://localhost:18000"],
        scopes: &["openid", "profile", "email", "roles", "offline_access"],
        knows_addresses: true,
        rights: "roles are groups in role bindings",
        steps: &[
            Step {
                place: "the options of kube-apiserver",
                language: "sh",
                lines: "--oidc-issuer-url=<issuer>
--oidc-client-id=<client>
--oidc-username-claim=email
--oidc-groups-claim=roles
--oidc-groups-prefix=hellojohn:",
            },
            Step {
                place: "a shell with kubectl, for each user",
                language: "sh",
                lines: "kubectl config set-credentials hellojohn --auth-provider=oidc \\
  --auth-provider-arg=idp-issuer-url='<issuer>' --auth-provider-arg=client-id='<client>' \\
  --auth-provider-arg=refresh-token=TOKEN
kubectl create clusterrolebinding admins --clusterrole=cluster-admin --group=hellojohn:admins",
            },
        ],
        note: "The issuer must use https. If your own CA signed its certificate, set `--oidc-ca-file`. A \
               program such as kubelogin performs the login and gets the tokens through the redirect URI.",
        ..WEB
    },
    &agents::MCP_LOCAL,
    &Application {
        name: "minio",
        title: "MinIO",
        run: Some("2025-01-20"),
        url: "https://minio.example.com",
        redirect_uris: &["<url>/oauth_callback"],
        rights: "each role names a policy, such as `consoleAdmin`; a user needs one to log in",
        steps: &[Step {
            place: "the environment of the server",
            language: "sh",
            lines: "MINIO_IDENTITY_OPENID_CONFIG_URL='<issuer>/.well-known/openid-configuration'
MINIO_IDENTITY_OPENID_CLIENT_ID='<client>'
MINIO_IDENTITY_OPENID_CLIENT_SECRET='<secret>'
MINIO_IDENTITY_OPENID_SCOPES='<scopes,>'
MINIO_IDENTITY_OPENID_CLAIM_NAME=roles
MINIO_BROWSER_REDIRECT_URL='<url>'",
        }],
        ..WEB
    },
    &Application {
        name: "netbox",
        title: "NetBox",
        run: Some("4.7.3"),
        url: "https://netbox.example.com",
        redirect_uris: &["<url>/oauth/complete/oidc/"],
        scopes: &["openid", "profile", "email"],
        steps: &[Step {
            place: "configuration.py",
            language: "python",
            lines: "REMOTE_AUTH_ENABLED = True
REMOTE_AUTH_BACKEND = 'social_core.backends.open_id_connect.OpenIdConnectAuth'
REMOTE_AUTH_AUTO_CREATE_USER = True
SOCIAL_AUTH_OIDC_OIDC_ENDPOINT = '<issuer>'
SOCIAL_AUTH_OIDC_KEY = '<client>'
SOCIAL_AUTH_OIDC_SECRET = '<secret>'",
        }],
        note: "Other programs with python-social-auth take the same `SOCIAL_AUTH_OIDC_*` settings.",
        ..WEB
    },
    &Application {
        name: "nomad",
        title: "Nomad",
        run: Some("1.11.3"),
        url: "https://nomad.example.com",
        redirect_uris: &["http://localhost:4649/oidc/callback", "<url>/ui/settings/tokens"],
        rights: "binding rules select users by role",
        steps: &[
            Step {
                place: "auth.json",
                language: "json",
                lines: r#"{
  "OIDCDiscoveryURL": "<issuer>",
  "OIDCClientID": "<client>",
  "OIDCClientSecret": "<secret>",
  "OIDCEnablePKCE": true,
  "BoundAudiences": ["<client>"],
  "OIDCScopes": [<"scopes">],
  "AllowedRedirectURIs": ["http://localhost:4649/oidc/callback", "<url>/ui/settings/tokens"],
  "ListClaimMappings": {"roles": "roles"}
}"#,
            },
            Step {
                place: "a shell with a management token",
                language: "sh",
                lines: r#"nomad acl auth-method create -name hellojohn -type OIDC -max-token-ttl 1h \
  -token-locality global -default=true -config @auth.json
nomad acl binding-rule create -auth-method hellojohn -bind-type management \
  -selector '"admins" in list.roles'"#,
            },
        ],
        note: "`nomad login` opens the browser. A user must match a binding rule to log in.",
        ..WEB
    },
    &Application {
        name: "oauth2-proxy",
        title: "oauth2-proxy",
        run: Some("7.15.1"),
        url: "https://app.example.com",
        redirect_uris: &["<url>/oauth2/callback"],
        logout_uris: &["<url>/"],
        knows_addresses: true,
        rights: "`allowed_groups` lists the roles with access; the application reads `X-Forwarded-Groups`",
        steps: &[Step {
            place: "oauth2-proxy.cfg",
            language: "toml",
            lines: r#"provider = "oidc"
oidc_issuer_url = "<issuer>"
client_id = "<client>"
client_secret = "<secret>"
redirect_url = "<url>/oauth2/callback"
scope = "<scopes>"
code_challenge_method = "S256"
oidc_groups_claim = "roles"
allowed_groups = ["admins"]
email_domains = ["*"]
cookie_refresh = "10m"
whitelist_domains = ["<issuer-host>"]"#,
        }],
        note: "Without `allowed_groups`, every user of the tenant has access. `cookie_refresh` must be \
               shorter than the lifetime of access tokens, which is 15 minutes by default. To log users out \
               of both the proxy and hellojohn, send them to `/oauth2/sign_out?rd=` followed by hellojohn's \
               percent-encoded logout URL.",
        ..WEB
    },
    &Application {
        name: "pgadmin",
        title: "pgAdmin 4",
        run: Some("9.18"),
        url: "https://pgadmin.example.com",
        redirect_uris: &["<url>/oauth2/authorize"],
        logout_uris: &["<url>/"],
        knows_addresses: true,
        rights: "a user needs the role `admins` to log in",
        steps: &[Step {
            place: "config_local.py",
            language: "python",
            lines: "AUTHENTICATION_SOURCES = ['oauth2', 'internal']
OAUTH2_AUTO_CREATE_USER = True
OAUTH2_CONFIG = [{
    'OAUTH2_NAME': 'hellojohn',
    'OAUTH2_DISPLAY_NAME': 'hellojohn',
    'OAUTH2_CLIENT_ID': '<client>',
    'OAUTH2_CLIENT_SECRET': '<secret>',
    'OAUTH2_SERVER_METADATA_URL': '<issuer>/.well-known/openid-configuration',
    'OAUTH2_AUTHORIZATION_URL': '<authorize>',
    'OAUTH2_TOKEN_URL': '<token>',
    'OAUTH2_API_BASE_URL': '<issuer>/',
    'OAUTH2_USERINFO_ENDPOINT': '<userinfo>',
    'OAUTH2_SCOPE': '<scopes>',
    'OAUTH2_CHALLENGE_METHOD': 'S256',
    'OAUTH2_RESPONSE_TYPE': 'code',
    'OAUTH2_ADDITIONAL_CLAIMS': {'roles': ['admins']},
    'OAUTH2_LOGOUT_URL':
        '<logout>?post_logout_redirect_uri={redirect_uri}&id_token_hint={id_token}',
}]",
        }],
        note: "Without `OAUTH2_ADDITIONAL_CLAIMS`, every user of the tenant can log in.",
        ..WEB
    },
    &Application {
        name: "rabbitmq",
        title: "RabbitMQ, management pages",
        run: Some("4.2.5"),
        url: "https://mq.example.com",
        public: true,
        redirect_uris: &["<url>/js/oidc-oauth/login-callback.html"],
        logout_uris: &["<url>/"],
        calls_from_browser: true,
        rights: "roles such as `rabbitmq.tag:administrator` and `rabbitmq.read:*/*` grant permissions; see \
               RabbitMQ's documentation",
        steps: &[Step {
            place: "rabbitmq.conf",
            language: "ini",
            lines: "auth_backends.1 = rabbit_auth_backend_oauth2
auth_backends.2 = internal
auth_oauth2.resource_server_id = <client>
auth_oauth2.issuer = <issuer>
auth_oauth2.additional_scopes_key = roles
auth_oauth2.scope_prefix = rabbitmq.
management.oauth_enabled = true
management.oauth_client_id = <client>
management.oauth_scopes = <scopes>",
        }],
        note: "The issuer must use https. If your own CA signed its certificate, set \
               `auth_oauth2.https.cacertfile`. RabbitMQ shows users by their id.",
        ..WEB
    },
    &Application {
        name: "roundcube",
        title: "Roundcube with Dovecot",
        run: Some("1.6.5 with 2.3.19"),
        url: "https://mail.example.com",
        redirect_uris: &["<url>/index.php/login/oauth"],
        scopes: &["openid", "profile", "email"],
        knows_addresses: true,
        steps: &[
            Step {
                place: "config.inc.php of Roundcube",
                language: "php",
                lines: "$config['oauth_provider'] = 'generic';
$config['oauth_provider_name'] = 'hellojohn';
$config['oauth_client_id'] = '<client>';
$config['oauth_client_secret'] = '<secret>';
$config['oauth_auth_uri'] = '<authorize>';
$config['oauth_token_uri'] = '<token>';
$config['oauth_identity_uri'] = '<userinfo>';
$config['oauth_identity_fields'] = ['email'];
$config['oauth_scope'] = '<scopes>';",
            },
            Step {
                place: "conf.d/10-auth.conf of Dovecot",
                language: "ini",
                lines: "auth_mechanisms = $auth_mechanisms oauthbearer xoauth2
passdb {
  driver = oauth2
  mechanisms = oauthbearer xoauth2
  args = /etc/dovecot/dovecot-oauth2.conf.ext
}",
            },
            Step {
                place: "dovecot-oauth2.conf.ext",
                language: "ini",
                lines: "introspection_mode = auth
introspection_url = <userinfo>
username_attribute = email
active_attribute = email_verified
active_value = true",
            },
        ],
        note: "A user's verified email address selects the mailbox. Dovecot accepts the tokens of every \
               application that receives the email address. Therefore, allow only Roundcube to reach \
               Dovecot with these mechanisms. If your own CA signed hellojohn's certificate, set \
               `tls_ca_cert_file` in `dovecot-oauth2.conf.ext`.",
        ..WEB
    },
    &Application {
        name: "superset",
        title: "Superset",
        run: Some("6.1.0"),
        url: "https://superset.example.com",
        redirect_uris: &["<url>/oauth-authorized/hellojohn"],
        knows_addresses: true,
        rights: "`AUTH_ROLES_MAPPING` maps them to Superset roles",
        steps: &[Step {
            place: "superset_config.py",
            language: "python",
            lines: "from flask_appbuilder.security.manager import AUTH_OAUTH
from superset.security import SupersetSecurityManager

AUTH_TYPE = AUTH_OAUTH
AUTH_USER_REGISTRATION = True
AUTH_USER_REGISTRATION_ROLE = 'Gamma'
AUTH_ROLES_MAPPING = {'admins': ['Admin']}
AUTH_ROLES_SYNC_AT_LOGIN = True
OAUTH_PROVIDERS = [{
    'name': 'hellojohn',
    'icon': 'fa-key',
    'token_key': 'access_token',
    'remote_app': {
        'client_id': '<client>',
        'client_secret': '<secret>',
        'server_metadata_url': '<issuer>/.well-known/openid-configuration',
        'api_base_url': '<issuer>/',
        'client_kwargs': {'scope': '<scopes>', 'code_challenge_method': 'S256'},
    },
}]


class HellojohnManager(SupersetSecurityManager):
    def oauth_user_info(self, provider, response=None):
        me = self.appbuilder.sm.oauth_remotes[provider].get('<userinfo>').json()
        return {
            'username': me['preferred_username'],
            'email': me['email'],
            'first_name': me.get('given_name', ''),
            'last_name': me.get('family_name', ''),
            'role_keys': me.get('roles', []),
        }


CUSTOM_SECURITY_MANAGER = HellojohnManager",
        }],
        note: "Other programs with Flask-AppBuilder, such as Airflow, have the same settings.",
        ..WEB
    },
    &Application {
        name: "synapse",
        title: "Synapse (Matrix)",
        run: Some("1.163.2"),
        url: "https://matrix.example.com",
        redirect_uris: &["<url>/_synapse/client/oidc/callback"],
        backchannel_logout_uri: Some("<url>/_synapse/client/oidc/backchannel_logout"),
        scopes: &["openid", "profile", "email"],
        steps: &[Step {
            place: "homeserver.yaml",
            language: "yaml",
            lines: r#"oidc_providers:
  - idp_id: hellojohn
    idp_name: hellojohn
    issuer: "<issuer>"
    client_id: "<client>"
    client_secret: "<secret>"
    scopes: [<"scopes">]
    backchannel_logout_enabled: true
    user_mapping_provider:
      config:
        localpart_template: "{{ user.preferred_username }}"
        display_name_template: "{{ user.name }}""#,
        }],
        note: "A logout at hellojohn also logs the user out of Synapse.",
        ..WEB
    },
    &Application {
        name: "vault",
        title: "Vault",
        run: Some("2.0.1"),
        url: "https://vault.example.com",
        redirect_uris: &["http://localhost:8250/oidc/callback", "<url>/ui/vault/auth/oidc/oidc/callback"],
        rights: "a role grants the policies of the external group that has the role as its alias",
        steps: &[Step {
            place: "a shell with a token that can manage auth methods",
            language: "sh",
            lines: "vault auth enable oidc
vault write auth/oidc/config oidc_discovery_url='<issuer>' \\
  oidc_client_id='<client>' oidc_client_secret='<secret>' default_role=people
vault write auth/oidc/role/people user_claim=preferred_username groups_claim=roles \\
  oidc_scopes='<scopes,>' token_policies=default \\
  allowed_redirect_uris=http://localhost:8250/oidc/callback \\
  allowed_redirect_uris='<url>/ui/vault/auth/oidc/oidc/callback'",
        }],
        note: "`vault login -method=oidc` opens the browser.",
        ..WEB
    },
    &Application {
        name: "argocd",
        title: "Argo CD",
        url: "https://argocd.example.com",
        redirect_uris: &["<url>/auth/callback"],
        logout_uris: &["<url>"],
        knows_addresses: true,
        rights: "`g, admins, role:admin` in the policy",
        steps: &[
            Step {
                place: "the ConfigMap argocd-cm",
                language: "yaml",
                lines: r#"data:
  url: "<url>"
  oidc.config: |
    name: hellojohn
    issuer: "<issuer>"
    clientID: "<client>"
    clientSecret: $oidc.hellojohn.clientSecret
    requestedScopes: [<"scopes">]"#,
            },
            Step {
                place: "the Secret argocd-secret",
                language: "yaml",
                lines: r#"stringData:
  oidc.hellojohn.clientSecret: "<secret>""#,
            },
            Step {
                place: "the ConfigMap argocd-rbac-cm",
                language: "yaml",
                lines: r#"data:
  scopes: "[roles]"
  policy.csv: |
    g, admins, role:admin"#,
            },
        ],
        ..WEB
    },
    &agents::CHATGPT,
    &agents::CLAUDE,
    &agents::CLAUDE_CODE,
    &agents::CODEX,
    &agents::CURSOR,
    &Application {
        name: "gitlab",
        title: "GitLab",
        url: "https://gitlab.example.com",
        redirect_uris: &["<url>/users/auth/openid_connect/callback"],
        knows_addresses: true,
        rights: "`gitlab: {groups_attribute: 'roles'}` in `client_options`, with a paid edition",
        steps: &[Step {
            place: "/etc/gitlab/gitlab.rb",
            language: "ruby",
            lines: "gitlab_rails['omniauth_allow_single_sign_on'] = ['openid_connect']
gitlab_rails['omniauth_block_auto_created_users'] = false
gitlab_rails['omniauth_providers'] = [{
  name: 'openid_connect',
  label: 'hellojohn',
  args: {
    name: 'openid_connect',
    scope: '<scopes>'.split,
    response_type: 'code',
    issuer: '<issuer>',
    discovery: true,
    client_auth_method: 'basic',
    uid_field: 'sub',
    pkce: true,
    client_options: {
      identifier: '<client>',
      secret: '<secret>',
      redirect_uri: '<url>/users/auth/openid_connect/callback'
    }
  }
}]",
        }],
        note: "Run `gitlab-ctl reconfigure` to apply the settings.",
        ..WEB
    },
    &Application {
        name: "grafana",
        title: "Grafana",
        url: "https://grafana.example.com",
        redirect_uris: &["<url>/login/generic_oauth"],
        knows_addresses: true,
        rights: "`role_attribute_path` maps them to Grafana roles",
        steps: &[Step {
            place: "grafana.ini",
            language: "ini",
            lines: "[server]
root_url = <url>

[auth.generic_oauth]
enabled = true
name = hellojohn
client_id = <client>
client_secret = <secret>
scopes = <scopes>
auth_url = <authorize>
token_url = <token>
api_url = <userinfo>
use_pkce = true
login_attribute_path = preferred_username
role_attribute_path = contains(roles[*], 'admins') && 'Admin' || 'Viewer'",
        }],
        ..WEB
    },
    &Application {
        name: "immich",
        title: "Immich",
        url: "https://photos.example.com",
        redirect_uris: &["<url>/auth/login", "<url>/user-settings", "app.immich:///oauth-callback"],
        scopes: &["openid", "profile", "email"],
        knows_addresses: true,
        steps: &[Step {
            place: "Administration, Settings, OAuth",
            language: "text",
            lines: "Issuer URL: <issuer>
Client ID: <client>
Client Secret: <secret>
Scope: <scopes>",
        }],
        ..WEB
    },
    &Application {
        name: "jenkins",
        title: "Jenkins",
        url: "https://jenkins.example.com",
        redirect_uris: &["<url>/securityRealm/finishLogin"],
        logout_uris: &["<url>/OicLogout"],
        rights: "roles are groups in the authorization strategy",
        steps: &[Step {
            place: "the configuration as code, with the plugin oic-auth",
            language: "yaml",
            lines: r#"jenkins:
  securityRealm:
    oic:
      clientId: "<client>"
      clientSecret: "<secret>"
      serverConfiguration:
        wellKnown:
          wellKnownOpenIDConfigurationUrl: "<issuer>/.well-known/openid-configuration"
          scopesOverride: "<scopes>"
      userNameField: preferred_username
      fullNameFieldName: name
      emailFieldName: email
      groupsFieldName: roles"#,
        }],
        note: "Without `scopesOverride`, the plugin requests every scope of the tenant.",
        ..WEB
    },
    &Application {
        name: "nextcloud",
        title: "Nextcloud",
        url: "https://cloud.example.com",
        redirect_uris: &["<url>/apps/user_oidc/code"],
        backchannel_logout_uri: Some("<url>/apps/user_oidc/backchannel-logout/hellojohn"),
        rights: "roles map to groups with the same names",
        steps: &[Step {
            place: "a shell on Nextcloud's host, as the user of the web server",
            language: "sh",
            lines: "php occ app:install user_oidc
php occ user_oidc:provider hellojohn --clientid='<client>' --clientsecret='<secret>' \\
  --discoveryuri='<issuer>/.well-known/openid-configuration' --scope='<scopes>' \\
  --unique-uid=0 --mapping-uid=preferred_username \\
  --group-provisioning=1 --mapping-groups=roles",
        }],
        note: "With `--unique-uid=0`, Nextcloud links a user to the existing account with the same \
               username.",
        ..WEB
    },
    &Application {
        name: "paperless",
        title: "Paperless-ngx",
        url: "https://paperless.example.com",
        redirect_uris: &["<url>/accounts/oidc/hellojohn/login/callback/"],
        rights: "roles map to existing groups with the same names",
        steps: &[Step {
            place: "paperless.conf, or its environment",
            language: "sh",
            lines: r#"PAPERLESS_APPS=allauth.socialaccount.providers.openid_connect
PAPERLESS_SOCIALACCOUNT_PROVIDERS='{"openid_connect": {"OAUTH_PKCE_ENABLED": true, "SCOPE": [<"scopes">],
  "APPS": [{"provider_id": "hellojohn", "name": "hellojohn", "client_id": "<client>", "secret": "<secret>",
  "settings": {"server_url": "<issuer>/.well-known/openid-configuration"}}]}}'
PAPERLESS_SOCIAL_AUTO_SIGNUP=true
PAPERLESS_SOCIAL_ACCOUNT_SYNC_GROUPS=true
PAPERLESS_SOCIAL_ACCOUNT_SYNC_GROUPS_CLAIM=roles"#,
        }],
        ..WEB
    },
    &Application {
        name: "spring",
        title: "Spring Security",
        url: "https://app.example.com",
        redirect_uris: &["<url>/login/oauth2/code/hellojohn"],
        logout_uris: &["<url>/"],
        rights: "your `GrantedAuthoritiesMapper` reads the claim `roles`",
        steps: &[Step {
            place: "application.yml",
            language: "yaml",
            lines: r#"spring:
  security:
    oauth2:
      client:
        registration:
          hellojohn:
            client-id: "<client>"
            client-secret: "<secret>"
            scope: [<"scopes">]
        provider:
          hellojohn:
            issuer-uri: "<issuer>"
            user-name-attribute: preferred_username"#,
        }],
        ..WEB
    },
    &agents::VSCODE,
];
