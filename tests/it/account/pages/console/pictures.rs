//! The forms that upload a logo and a picture.

use url::Url;

use super::{CONSOLE, ROOT, with_console};
use crate::account::pages::{PageBrowser, VisitedPage};
use crate::account::pictures::PHOTO;
use crate::account::world::World;

async fn send_file(
    browser: &mut PageBrowser<'_>,
    url: Url,
    (name, token): (&str, &str),
    file: &[u8],
) -> VisitedPage {
    let part = "--cut\r\nContent-Disposition: form-data; name=";
    let head = format!("{part}\"{name}\"\r\n\r\n{token}\r\n{part}\"file\"; filename=\"a.jpg\"\r\n\r\n");
    let body = [head.as_bytes(), file, b"\r\n--cut--\r\n"].concat();
    browser.exchange("POST", url, &[("content-type", "multipart/form-data; boundary=cut")], &body).await
}

#[tokio::test]
async fn forms_upload_a_logo_and_a_picture_that_pages_may_load() {
    let mut choice = with_console();
    choice.env.push(("PICTURES_STORE", "postgres".to_owned()));
    let world = World::with(choice).await;
    world.register("local", ROOT).await;
    world.sql("UPDATE users SET sys_admin = true").await;
    world.wait_for_newest_format().await;
    let (mut admin, _) = world.in_console("local", ROOT).await;
    let token = admin.visit("/tenants/acme/look").await.after("name=\"form_token\" value=\"");
    let url = format!("{CONSOLE}/tenants/acme/look/logo").parse().unwrap();
    let sent = send_file(&mut admin, url, ("form_token", &token), PHOTO).await;
    admin.settle(sent).await.says(200, "Upload a logo");
    admin.visit("/tenants/acme/look/mail").await.says(200, "pictures");

    world.register("acme", "ann@example.com").await;
    let mut ann = world.visitor();
    ann.sit("ann@example.com").await;
    let page = ann.open("/account/picture").await;
    let policy = page.answer.header("content-security-policy").unwrap();
    assert!(policy.contains("img-src 'self' https://id.example;"), "{policy}");
    let (token, large) = (page.token(), [PHOTO, &vec![0; 3 << 20]].concat());
    assert_eq!(send_file(&mut ann, page.action(), ("csrf_token", "x"), PHOTO).await.answer.status, 403);
    send_file(&mut ann, page.action(), ("csrf_token", &token), b"\0\0\0\x18ftypheic")
        .await
        .says(422, "Most Compatible");
    let saved = send_file(&mut ann, page.action(), ("csrf_token", &token), &large).await;
    saved.says(200, "saved");
    let picture = saved.leads_to(&saved.after("<p><img src=\""));

    let profile = ann.open("/account/profile").await;
    ann.submit(&profile, &[("given_name", "Ann")]).await.says(200, "saved");
    assert_eq!(ann.open(picture.path()).await.answer.status, 200);
    ann.submit(&saved, &[]).await.says(200, "saved");
    assert_eq!(ann.open(picture.path()).await.answer.status, 404);
    world.end().await;
}
