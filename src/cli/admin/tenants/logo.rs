//! `hellojohn admin tenants set-logo`: uploads a logo and puts it into the tenant's branding.

use std::fs::File;
use std::io::Read as _;
use std::path::PathBuf;

use clap::Args;
use hellojohn_api::operations::pictures::{MAX_PICTURE_BYTES, UploadLogo};
use hellojohn_api::operations::tenants::PutTenant;
use hellojohn_control::documents::Tenant;
use hellojohn_control::{Slug, field};
use serde_json::json;

use crate::connection::ApiConnection;
use crate::context::CommandContext;
use crate::error::CommandError;

#[derive(Debug, Args)]
pub struct SetLogo {
    /// Slug of the tenant
    #[arg(value_parser = Slug::parse)]
    slug: Slug,
    /// JPEG, PNG or WebP file of up to 10 MiB
    #[arg(long, value_name = "IMAGE")]
    file: PathBuf,
    /// Use the image as the icon in the browser's tab instead
    #[arg(long)]
    icon: bool,
    #[command(flatten)]
    connection: ApiConnection,
}

impl SetLogo {
    pub(super) async fn run(&self, context: &mut CommandContext<'_>) -> Result<(), CommandError> {
        let file = self.read_file()?;
        let api = self.connection.authorised(context).await?;
        let logo = api.upload(UploadLogo::call(&self.slug), &file).await?.body()?;
        let field = if self.icon {
            field!(Tenant.settings.branding.icon_url)
        } else {
            field!(Tenant.settings.branding.logo_url)
        };
        super::show(
            &api.send(PutTenant::call(&self.slug).patch(field.patch(json!(logo.url)))).await?,
            context,
        )
    }

    fn read_file(&self) -> Result<Vec<u8>, CommandError> {
        let (mut content, name) = (Vec::new(), self.file.display());
        File::open(&self.file)
            .and_then(|file| file.take(MAX_PICTURE_BYTES as u64 + 1).read_to_end(&mut content))
            .map_err(|error| CommandError::usage(format!("cannot read {name}")).because(error.to_string()))?;
        if content.len() > MAX_PICTURE_BYTES {
            return Err(
                CommandError::usage(format!("{name} has more than 10 MiB")).remedy("scale the image down")
            );
        }
        Ok(content)
    }
}
