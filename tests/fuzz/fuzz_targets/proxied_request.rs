//! A caller's path, query and headers change neither the origin nor the method that forward auth reads.

#![no_main]

use libfuzzer_sys::fuzz_target;

#[path = "../../../src/http/api/oauth2/proxied_request.rs"]
mod proxied_request;

use proxied_request::ProxiedRequest;

fuzz_target!(|input: (&str, &str)| {
    let (text, forged) = input;
    ProxiedRequest::read("PUT", text, |_| forged);

    let target = format!("/t/acme/oauth2/site/wiki/https/wiki.example/ext-authz?uri={text}");
    let origin = "https://wiki.example".to_owned();
    let expected = ProxiedRequest { origin, method: "PUT", uri: text.to_owned(), can_start_login: false };
    assert_eq!(ProxiedRequest::read("PUT", &target, |_| forged), Some(expected));

    let target = format!("/t/acme/oauth2/proxy/wiki/{text}");
    let read = ProxiedRequest::read("PUT", &target, |_| forged).unwrap();
    assert_eq!((read.method, read.uri), ("PUT", format!("/{text}")));
});
