//! The typed calls. Each is a thin layer over a boxed future, so that the transport is compiled once.

use std::pin::Pin;
use std::time::Duration;

use hellojohn_api::operations::users::{SearchUsers, UserBody};
use hellojohn_api::page::{CountedPage, MAX_LIMIT};
use hellojohn_api::parameter::{CURSOR, LIMIT};
use hellojohn_api::{ApiCall, Operation, PageOf, UntypedCall};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{ApiAnswer, ApiClient, CallError, Condition};

/// Most pages of a list that are read.
const MAX_PAGES: u32 = 1_000;

pub(super) type CallFuture<'a, T = ApiAnswer> =
    Pin<Box<dyn Future<Output = Result<T, CallError>> + Send + 'a>>;

impl ApiClient {
    /// Makes a call with any method. A status outside 200 to 299 is an error.
    pub async fn send<O: Operation>(&self, call: ApiCall<O>) -> Result<ApiAnswer<O::Response>, CallError> {
        self.send_untyped(&call.untyped, Condition::Always, None).await.map(ApiAnswer::typed)
    }

    /// Makes a call, and parses the body of its response.
    pub async fn read<O: Operation>(&self, call: ApiCall<O>) -> Result<O::Response, CallError>
    where
        O::Response: DeserializeOwned,
    {
        self.send(call).await?.body()
    }

    pub async fn send_if<O: Operation>(
        &self,
        call: ApiCall<O>,
        condition: Condition,
    ) -> Result<ApiAnswer<O::Response>, CallError> {
        self.send_untyped(&call.untyped, condition, None).await.map(ApiAnswer::typed)
    }

    /// Reads a document that may not exist: `None` when the node says that nothing has that name.
    pub async fn find<O: Operation>(
        &self,
        call: ApiCall<O>,
    ) -> Result<Option<ApiAnswer<O::Response>>, CallError> {
        match self.send(call).await {
            Err(CallError::Refused(refusal)) if refusal.is_not_found() => Ok(None),
            other => other.map(Some),
        }
    }

    /// Reads every page of a list. The result's `json` is the array of all items.
    pub async fn list<T, O: Operation<Response = PageOf<T>>>(
        &self,
        call: ApiCall<O>,
    ) -> Result<ApiAnswer<Vec<T>>, CallError> {
        self.list_untyped(&call.untyped).await.map(ApiAnswer::typed)
    }

    /// As [`Self::list`], for a list whose pages have a total.
    pub async fn list_counted<T, O: Operation<Response = CountedPage<T>>>(
        &self,
        call: ApiCall<O>,
    ) -> Result<ApiAnswer<Vec<T>>, CallError> {
        self.list_untyped(&call.untyped).await.map(ApiAnswer::typed)
    }

    /// As [`Self::list`], for the search for users.
    pub async fn list_users(
        &self,
        call: ApiCall<SearchUsers>,
    ) -> Result<ApiAnswer<Vec<UserBody>>, CallError> {
        self.list_untyped(&call.untyped).await.map(ApiAnswer::typed)
    }

    /// Sends a file as the body.
    pub async fn upload<O: Operation>(
        &self,
        call: ApiCall<O>,
        file: &[u8],
    ) -> Result<ApiAnswer<O::Response>, CallError> {
        self.send_untyped(&call.untyped, Condition::Always, Some(file)).await.map(ApiAnswer::typed)
    }

    /// Calls the first URL without credentials, and accepts any status.
    pub async fn look<O: Operation>(&self, call: ApiCall<O>) -> Result<ApiAnswer<O::Response>, CallError> {
        self.look_untyped(&call.untyped).await.map(ApiAnswer::typed)
    }

    /// Downloads a file of at most `longest` bytes from the first URL. Returns it with the log index that it reflects.
    pub async fn fetch<O: Operation>(
        &self,
        call: ApiCall<O>,
        longest: usize,
        within: Duration,
    ) -> Result<(Vec<u8>, Option<u64>), CallError> {
        self.fetch_untyped(&call.untyped, longest, within).await
    }

    fn send_untyped<'a>(
        &'a self,
        call: &'a UntypedCall,
        condition: Condition,
        file: Option<&'a [u8]>,
    ) -> CallFuture<'a> {
        Box::pin(self.call(call, condition, file))
    }

    fn list_untyped<'a>(&'a self, call: &'a UntypedCall) -> CallFuture<'a> {
        Box::pin(async move {
            let (mut items, mut cursor) = (Vec::new(), String::new());
            for _ in 0..MAX_PAGES {
                let mut call = call.clone();
                call.add(&LIMIT, &MAX_LIMIT);
                call.add(&CURSOR, &cursor);
                let answer = self.call(&call, Condition::Always, None).await?.typed::<PageOf<Value>>();
                let page = answer.body()?;
                items.extend(page.items);
                match page.next_cursor {
                    Some(next) => cursor = next,
                    None => return Ok(ApiAnswer::new(answer.status, Value::Array(items), answer.index)),
                }
            }
            Err(CallError::Strange(format!("the list has more than {MAX_PAGES} pages")))
        })
    }
}
