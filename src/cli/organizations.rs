//! `hellojohn organizations …`: the organizations of a tenant, and their members.

use std::collections::BTreeMap;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use hellojohn_api::json::from_value;
use hellojohn_api::operations::bulk_changes::ListBulkChanges;
use hellojohn_api::operations::organization_invitations::{
    InviteToOrganization, ListOrganizationInvitations, NewOrganizationInvitation, OrganizationInvitationBody,
    WithdrawOrganizationInvitation,
};
use hellojohn_api::operations::organizations::{
    CreateOrganization, DeleteOrganization, EditOrganization, GetOrganization, GetOrganizationMember,
    ListOrganizationMembers, ListOrganizations, ListUserOrganizations, NewOrganization, OrganizationBody,
    OrganizationMemberBody, OrganizationMemberChange, OrganizationMemberSearch, OrganizationPatch,
    OrganizationSearch, PutOrganizationMember, RemoveOrganizationMember, UserOrganization,
};
use hellojohn_client::{ApiAnswer, ApiClient};
use hellojohn_control::documents::Patch;
use hellojohn_control::{ClientId, Slug};
use hellojohn_domain::accounts::email::Email;
use hellojohn_domain::organizations::{OrganizationRef, OrganizationStatus};
use serde_json::{Value, json};

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::document;
use crate::error::{CommandError, ExitKind};
use crate::organization_keys::{CreateOrganizationKeyArgs, RevokeOrganizationKeyArgs, list_keys};
use crate::organization_sso::{OrganizationDomainArgs, show_sso};
use crate::runtime::block_on;
use crate::terminal::{Terminal, cell, pairs, table};
use crate::user_argument::UserArgument;

#[derive(Debug, Subcommand)]
pub enum OrganizationsCommand {
    /// List the organizations of a tenant, or of one user
    #[command(after_long_help = "Examples:
  hellojohn organizations list --tenant acme --search glob
  hellojohn organizations list --tenant acme --custom plan=team
  hellojohn organizations list --tenant acme --user ann@example.com")]
    List(ListOrganizationsArgs),
    /// Show an organization
    #[command(after_long_help = "Examples:
  hellojohn organizations get --tenant acme globex")]
    Get(OrganizationArgs),
    /// Create an organization
    #[command(after_long_help = "Examples:
  hellojohn organizations create --tenant acme 'Globex Inc.' --slug globex")]
    Create(CreateOrganizationArgs),
    /// Change, suspend, disable or enable an organization
    ///
    /// Disabling an organization ends the tokens that name it, and its keys. Suspending it only refuses them.
    #[command(after_long_help = r#"Examples:
  hellojohn organizations edit --tenant acme globex --disable
  echo '{"require":{"level":"mfa"}}' | hellojohn organizations edit --tenant acme globex --file -"#)]
    Edit(EditOrganizationArgs),
    /// Delete an organization
    ///
    /// The tokens that name it end. Its members keep their accounts.
    /// Remove its providers, directories and SCIM sources first, unless its owners have set them up by self-service.
    #[command(after_long_help = "Examples:
  hellojohn organizations delete --tenant acme globex")]
    Delete(OrganizationArgs),
    /// List the members of an organization
    #[command(after_long_help = "Examples:
  hellojohn organizations members --tenant acme globex --search ann
  hellojohn organizations members --tenant acme globex --role owner")]
    Members(ListOrganizationMembersArgs),
    /// Show a member of an organization
    #[command(after_long_help = "Examples:
  hellojohn organizations member --tenant acme globex ann@example.com")]
    Member(OrganizationMemberArgs),
    /// Add a user to an organization, or replace a member's roles
    ///
    /// Without --role, a new member gets the tenant's default role.
    #[command(after_long_help = "Examples:
  hellojohn organizations add --tenant acme globex ann@example.com --role owner")]
    Add(AddOrganizationMemberArgs),
    /// Remove a member from an organization
    ///
    /// The user's tokens that name the organization end. You cannot remove the last owner.
    #[command(after_long_help = "Examples:
  hellojohn organizations remove --tenant acme globex ann@example.com")]
    Remove(OrganizationMemberArgs),
    /// Show the domains, the providers and the last failed logins of an organization
    #[command(after_long_help = "Examples:
  hellojohn organizations sso --tenant acme globex")]
    Sso(OrganizationArgs),
    /// Give a domain to an organization, without a DNS record
    ///
    /// This settles a contested claim. An organization that holds the domain loses it.
    #[command(after_long_help = "Examples:
  hellojohn organizations approve-domain --tenant acme globex globex.example")]
    ApproveDomain(OrganizationDomainArgs),
    /// Take a domain from an organization
    ///
    /// Remove it from the organization's setup link and sources first.
    #[command(after_long_help = "Examples:
  hellojohn organizations remove-domain --tenant acme globex globex.example")]
    RemoveDomain(OrganizationDomainArgs),
    /// List the API keys of an organization
    #[command(after_long_help = "Examples:
  hellojohn organizations keys --tenant acme globex")]
    Keys(OrganizationArgs),
    /// Create an API key that belongs to an organization
    ///
    /// The secret is printed only once. Without --role, the key gets the tenant's default role.
    #[command(after_long_help = r"Examples:
  hellojohn organizations create-key --tenant acme globex --name Warehouse --client web \
      --api orders --scope orders:read --days 90")]
    CreateKey(CreateOrganizationKeyArgs),
    /// Revoke an API key of an organization
    #[command(after_long_help = "Examples:
  hellojohn organizations revoke-key --tenant acme globex 6f1c2a54-0000-4000-8000-000000000002")]
    RevokeKey(RevokeOrganizationKeyArgs),
    /// Mail an invitation to an organization
    ///
    /// The link works once, for seven days. It creates the account if there is none.
    #[command(after_long_help = "Examples:
  hellojohn organizations invite --tenant acme globex hank@globex.example --role owner")]
    Invite(InviteToOrganizationArgs),
    /// List the open invitations to an organization
    #[command(after_long_help = "Examples:
  hellojohn organizations invitations --tenant acme globex")]
    Invitations(OrganizationArgs),
    /// Withdraw an invitation to an organization
    #[command(after_long_help = "Examples:
  hellojohn organizations withdraw --tenant acme globex hank@globex.example")]
    Withdraw(OrganizationInvitationArgs),
}

#[derive(Debug, Args)]
pub struct ListOrganizationsArgs {
    /// Part of the slug or the name
    #[arg(long, value_name = "TEXT", conflicts_with = "user")]
    search: Option<String>,
    /// Beginnings of words of the slug or the name, without regard to accents
    #[arg(long, value_name = "WORDS", conflicts_with = "user")]
    words: Option<String>,
    /// Order of the list. The default is by slug
    #[arg(long, value_name = "ORDER", value_parser = ["name_asc", "name_desc", "created_asc", "created_desc"], conflicts_with = "user")]
    sort: Option<String>,
    /// Only the organization with this slug
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse, conflicts_with = "user")]
    slug: Option<Slug>,
    /// Only organizations with this custom value; repeatable
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_custom_filter, conflicts_with = "user")]
    custom: Vec<(String, String)>,
    /// Id, email address or username of a user, whose organizations and roles are listed
    #[arg(long, value_name = "USER", value_parser = UserArgument::parse)]
    user: Option<UserArgument>,
    /// Tenant of the organizations
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct OrganizationArgs {
    /// Slug or id of the organization
    #[arg(value_name = "ORGANIZATION", value_parser = OrganizationRef::parse)]
    pub(crate) named: OrganizationRef,
    /// Tenant of the organization
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    pub(crate) tenant: Slug,
    #[command(flatten)]
    pub(crate) connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct CreateOrganizationArgs {
    /// Name that users see
    #[arg(value_name = "NAME")]
    name: String,
    /// Short name for tokens and URLs, which never changes [default: derived from the name]
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    slug: Option<Slug>,
    /// Tenant of the organization
    #[arg(long, value_name = "SLUG", value_parser = Slug::parse)]
    tenant: Slug,
    #[command(flatten)]
    connection: ApiConnection,
}

#[derive(Debug, Args)]
pub struct EditOrganizationArgs {
    /// Name that users see
    #[arg(long, value_name = "TEXT")]
    name: Option<String>,
    /// Refuse logins to the organization, and end its tokens
    #[arg(long, conflicts_with = "enable")]
    disable: bool,
    /// Refuse logins, tokens and keys of the organization until --enable, and revoke nothing
    #[arg(long, conflicts_with_all = ["disable", "enable"])]
    suspend: bool,
    /// Allow logins to the organization again
    #[arg(long)]
    enable: bool,
    /// Most members that it can have, or 0 for no limit
    #[arg(long, value_name = "COUNT")]
    max_members: Option<u32>,
    /// https URL of its logo, or an empty text to remove it
    #[arg(long, value_name = "URL")]
    logo_url: Option<String>,
    /// Whether its owners can set up SSO, if the tenant's selfServiceSso is chosen
    #[arg(long, value_name = "BOOL")]
    self_service_sso: Option<bool>,
    /// Whether support can impersonate its members
    #[arg(long, value_name = "BOOL")]
    allow_impersonation: Option<bool>,
    /// File with a JSON object to merge into the organization, or - for standard input. Other options override it
    #[arg(long, value_name = "JSON")]
    file: Option<PathBuf>,
    #[command(flatten)]
    organization: OrganizationArgs,
}

#[derive(Debug, Args)]
pub struct ListOrganizationMembersArgs {
    /// Part of the email address or the name
    #[arg(long, value_name = "TEXT")]
    search: Option<String>,
    /// Beginnings of words of the name or the email address, without regard to accents
    #[arg(long, value_name = "WORDS")]
    words: Option<String>,
    /// Order of the list
    #[arg(long, value_name = "ORDER", value_parser = ["name_asc", "name_desc", "email_asc", "email_desc"])]
    sort: Option<String>,
    /// Only the member with this email address
    #[arg(long, value_name = "EMAIL")]
    email: Option<String>,
    /// Only members with this role in the organization
    #[arg(long, value_name = "ROLE")]
    role: Option<String>,
    #[command(flatten)]
    organization: OrganizationArgs,
}

#[derive(Debug, Args)]
pub struct OrganizationMemberArgs {
    #[command(flatten)]
    organization: OrganizationArgs,
    /// Id, email address or username of the user
    #[arg(value_name = "USER", value_parser = UserArgument::parse, help_heading = None::<&str>)]
    user: UserArgument,
}

#[derive(Debug, Args)]
pub struct AddOrganizationMemberArgs {
    /// Role in the organization; repeatable, or separated by commas
    #[arg(long = "role", value_name = "ROLE", value_delimiter = ',')]
    roles: Vec<String>,
    #[command(flatten)]
    member: OrganizationMemberArgs,
}

#[derive(Debug, Args)]
pub struct OrganizationInvitationArgs {
    #[command(flatten)]
    organization: OrganizationArgs,
    /// Email address of the invited user
    #[arg(value_name = "EMAIL", value_parser = Email::parse, help_heading = None::<&str>)]
    email: Email,
}

#[derive(Debug, Args)]
pub struct InviteToOrganizationArgs {
    /// Role in the organization; repeatable, or separated by commas
    #[arg(long = "role", value_name = "ROLE", value_delimiter = ',')]
    roles: Vec<String>,
    /// Application that opens after the user has joined
    #[arg(long, value_name = "CLIENT_ID")]
    client: Option<ClientId>,
    #[command(flatten)]
    invitation: OrganizationInvitationArgs,
}

impl OrganizationsCommand {
    pub fn run(&self, context: &mut CommandContext<'_>) -> Result<ExitKind, CommandError> {
        block_on(async {
            match self {
                Self::List(list) => list.run(context).await?,
                Self::Get(OrganizationArgs { named, tenant, connection }) => {
                    let api = connection.authorised(context).await?;
                    show(&api.send(GetOrganization::call(named).tenant(tenant)).await?, context)?;
                }
                Self::Create(CreateOrganizationArgs { name, slug, tenant, connection }) => {
                    let new = NewOrganization { name: name.clone(), slug: slug.clone(), custom: None };
                    let api = connection.authorised(context).await?;
                    show(&api.send(CreateOrganization::call().tenant(tenant).body(&new)).await?, context)?;
                }
                Self::Edit(edit) => {
                    let OrganizationArgs { named, tenant, connection } = &edit.organization;
                    let call = EditOrganization::call(named)
                        .tenant(tenant)
                        .body(&edit.patch(&mut context.terminal)?);
                    let api = connection.authorised(context).await?;
                    show(&api.send(call).await?, context)?;
                    if edit.disable {
                        Box::pin(note_bulk_change(&api, tenant, named, &mut context.terminal)).await;
                    }
                }
                Self::Delete(OrganizationArgs { named, tenant, connection }) => {
                    let api = connection.authorised(context).await?;
                    api.send(DeleteOrganization::call(named).tenant(tenant)).await?;
                    context
                        .terminal
                        .show(&json!({"removed": named}), || format!("removed organization {named}"))?;
                    Box::pin(note_bulk_change(&api, tenant, named, &mut context.terminal)).await;
                }
                Self::Members(ListOrganizationMembersArgs {
                    search,
                    words,
                    sort,
                    email,
                    role,
                    organization,
                }) => {
                    let search = OrganizationMemberSearch {
                        q: search.clone(),
                        email: email.clone(),
                        role: role.clone(),
                        search: words.clone(),
                        sort: sort.clone(),
                        total: None,
                    };
                    let call = ListOrganizationMembers::call(&organization.named)
                        .tenant(&organization.tenant)
                        .query(&search);
                    let list = organization.connection.authorised(context).await?.list_counted(call).await?;
                    let members = list.body()?;
                    context.terminal.show(&json!({"items": list.json}), || member_table(&members))?;
                }
                Self::Member(member) => Box::pin(member.show(context)).await?,
                Self::Add(AddOrganizationMemberArgs { roles, member }) => {
                    let OrganizationArgs { named, tenant, connection } = &member.organization;
                    let api = connection.authorised(context).await?;
                    let id = member.user.find_id(&api, tenant).await?;
                    let by_email = member.user.may_name_a_stranger();
                    let change = OrganizationMemberChange { roles: roles.clone(), by_email };
                    let answer = api
                        .send(PutOrganizationMember::call(named, &id).tenant(tenant).body(&change))
                        .await?;
                    let stored = answer.body()?;
                    context.terminal.show(&answer.json, || member_table(&[stored]))?;
                }
                Self::Remove(OrganizationMemberArgs { organization, user }) => {
                    let OrganizationArgs { named, tenant, connection } = organization;
                    let api = connection.authorised(context).await?;
                    let id = user.find_id(&api, tenant).await?;
                    api.send(RemoveOrganizationMember::call(named, &id).tenant(tenant)).await?;
                    context
                        .terminal
                        .show(&json!({"removed": id}), || format!("removed user {id} from {named}"))?;
                }
                Self::Sso(organization) => Box::pin(show_sso(organization, context)).await?,
                Self::ApproveDomain(domain) => Box::pin(domain.approve(context)).await?,
                Self::RemoveDomain(domain) => Box::pin(domain.remove(context)).await?,
                Self::Keys(organization) => Box::pin(list_keys(organization, context)).await?,
                Self::CreateKey(key) => Box::pin(key.run(context)).await?,
                Self::RevokeKey(key) => Box::pin(key.run(context)).await?,
                Self::Invite(InviteToOrganizationArgs { roles, client, invitation }) => {
                    let OrganizationArgs { named, tenant, connection } = &invitation.organization;
                    let email = invitation.email.as_str().to_owned();
                    let new =
                        NewOrganizationInvitation { email, roles: roles.clone(), client_id: client.clone() };
                    let api = connection.authorised(context).await?;
                    let answer =
                        api.send(InviteToOrganization::call(named).tenant(tenant).body(&new)).await?;
                    let stored = answer.body()?;
                    context.terminal.show(&answer.json, || invitation_table(&[stored]))?;
                }
                Self::Invitations(OrganizationArgs { named, tenant, connection }) => {
                    let call = ListOrganizationInvitations::call(named).tenant(tenant);
                    let list = connection.authorised(context).await?.list(call).await?;
                    let invitations = list.body()?;
                    context.terminal.show(&json!({"items": list.json}), || invitation_table(&invitations))?;
                }
                Self::Withdraw(invitation) => Box::pin(invitation.withdraw(context)).await?,
            }
            Ok(ExitKind::Ok)
        })
    }
}

fn parse_custom_filter(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("must be NAME=VALUE, such as plan=team")?;
    Ok((name.to_owned(), value.to_owned()))
}

impl ListOrganizationsArgs {
    async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let api = self.connection.authorised(context).await?;
        let mut headings = vec!["SLUG", "NAME", "STATUS", "ID"];
        let row =
            |one: &OrganizationBody| vec![cell(&one.slug), cell(&one.name), cell(&one.status), cell(&one.id)];
        let (items, rows) = if let Some(user) = &self.user {
            let id = user.find_id(&api, &self.tenant).await?;
            let list = api.list(ListUserOrganizations::call(&id).tenant(&self.tenant)).await?;
            let with_roles =
                |one: &UserOrganization| [row(&one.organization), vec![cell(&one.roles)]].concat();
            headings.push("ROLES");
            (json!({"items": list.json}), Vec::from_iter(list.body()?.iter().map(with_roles)))
        } else {
            let custom: BTreeMap<String, String> = self.custom.iter().cloned().collect();
            if custom.len() < self.custom.len() {
                return Err(CommandError::usage("--custom has one name twice").remedy("give each name once"));
            }
            let search = OrganizationSearch {
                q: self.search.clone(),
                search: self.words.clone(),
                slug: self.slug.clone(),
                custom,
                sort: self.sort.clone(),
                ..OrganizationSearch::default()
            };
            let list =
                api.list_counted(ListOrganizations::call().tenant(&self.tenant).query(&search)).await?;
            (json!({"items": list.json}), Vec::from_iter(list.body()?.iter().map(row)))
        };
        context.terminal.show(&items, || table(&headings, &rows, "no organizations"))
    }
}

impl OrganizationMemberArgs {
    async fn show(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let OrganizationArgs { named, tenant, connection } = &self.organization;
        let api = connection.authorised(context).await?;
        let id = self.user.find_id(&api, tenant).await?;
        let response = api.send(GetOrganizationMember::call(named, &id).tenant(tenant)).await?;
        let member = response.body()?;
        context.terminal.show(&response.json, || member_table(&[member]))
    }
}

impl OrganizationInvitationArgs {
    async fn withdraw(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let (OrganizationArgs { named, tenant, connection }, email) =
            (&self.organization, self.email.as_str());
        let api = connection.authorised(context).await?;
        let open = api.list(ListOrganizationInvitations::call(named).tenant(tenant)).await?.body()?;
        let is_meant = |one: &OrganizationInvitationBody| {
            Email::parse(&one.email).is_ok_and(|to| to.key() == self.email.key())
        };
        let Some(OrganizationInvitationBody { id, .. }) = open.into_iter().find(is_meant) else {
            return Err(CommandError::usage(format!("{named} has no open invitation for {email}")));
        };
        api.send(WithdrawOrganizationInvitation::call(named, &id).tenant(tenant)).await?;
        context
            .terminal
            .show(&json!({"removed": id}), || format!("withdrew the invitation of {email} to {named}"))
    }
}

impl EditOrganizationArgs {
    fn patch(&self, terminal: &mut Terminal<'_>) -> Result<OrganizationPatch, CommandError> {
        let given = Value::Object(document::object(self.file.as_deref(), terminal)?);
        let mut patch: OrganizationPatch = from_value(&given).map_err(|error| {
            CommandError::usage("the file is not a change of an organization")
                .because(format!("{}: {}", error.field, error.message))
        })?;
        if let Some(name) = &self.name {
            patch.name = Patch::Set(name.clone());
        }
        if let Some(most) = self.max_members {
            patch.max_members = if most == 0 { Patch::Clear } else { Patch::Set(most) };
        }
        if let Some(url) = &self.logo_url {
            patch.logo_url = if url.is_empty() { Patch::Clear } else { Patch::Set(url.clone()) };
        }
        if let Some(is_allowed) = self.allow_impersonation {
            patch.allow_impersonation = Patch::Set(is_allowed);
        }
        if let Some(is_allowed) = self.self_service_sso {
            patch.self_service_sso = Patch::Set(is_allowed);
        }
        if self.disable {
            patch.status = Patch::Set(OrganizationStatus::Disabled);
        } else if self.suspend {
            patch.status = Patch::Set(OrganizationStatus::Suspended);
        } else if self.enable {
            patch.status = Patch::Set(OrganizationStatus::Active);
        }
        Ok(patch)
    }
}

/// Prints nothing if the caller may not read the list, or if the node is too old to have it.
async fn note_bulk_change(
    api: &ApiClient,
    tenant: &Slug,
    named: &OrganizationRef,
    terminal: &mut Terminal<'_>,
) {
    let Ok(changes) = api.read(ListBulkChanges::call(tenant)).await else { return };
    let is_running = changes.items.iter().any(|change| {
        // The list has only slugs, so for an id every organization counts.
        let is_named = match named {
            OrganizationRef::Slug(slug) => change.subject.as_deref() == Some(slug.as_str()),
            OrganizationRef::Id(_) => true,
        };
        change.is_running && change.kind.ends_with("_organization") && is_named
    });
    if is_running {
        terminal.note(&format!(
            "a bulk change is still running; see `hellojohn admin bulk-changes --tenant {tenant}`"
        ));
    }
}

fn show(answer: &ApiAnswer<OrganizationBody>, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
    let OrganizationBody {
        id,
        slug,
        name,
        status,
        require,
        custom,
        self_service_sso,
        max_members,
        allow_impersonation,
        logo_url,
        created_at,
        ..
    } = answer.body()?;
    context.terminal.show(&answer.json, || {
        pairs(&[
            ("id", cell(&id)),
            ("slug", cell(&slug)),
            ("name", cell(&name)),
            ("status", cell(&status)),
            ("login rule", cell(&require)),
            ("custom", cell(&custom)),
            ("self-service SSO", cell(&self_service_sso)),
            ("most members", cell(&max_members)),
            ("impersonation", cell(&allow_impersonation)),
            ("logo", cell(&logo_url)),
            ("created", cell(&created_at)),
        ])
    })
}

fn member_table(members: &[OrganizationMemberBody]) -> String {
    let row = |one: &OrganizationMemberBody| {
        vec![cell(&one.user_id), cell(&one.email), cell(&one.name), cell(&one.roles), cell(&one.source)]
    };
    table(&["ID", "EMAIL", "NAME", "ROLES", "SOURCE"], &Vec::from_iter(members.iter().map(row)), "no members")
}

fn invitation_table(invitations: &[OrganizationInvitationBody]) -> String {
    let row =
        |one: &OrganizationInvitationBody| vec![cell(&one.email), cell(&one.roles), cell(&one.expires_at)];
    table(&["EMAIL", "ROLES", "EXPIRES"], &Vec::from_iter(invitations.iter().map(row)), "no invitations")
}
