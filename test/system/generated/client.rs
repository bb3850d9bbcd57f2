//! Uses the generated Rust client. Generated.test.ts compares the output.
use openapi::apis::{configuration::Configuration, locks_api::*, sessions_api::*, Error};
use openapi::models::{locks_acquire_named_request::Mode, *};

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let [_, address, name]: [String; 3] = std::env::args().collect::<Vec<_>>().try_into().unwrap();
    let config = &Configuration { base_path: format!("http://{address}"), ..Default::default() };
    let once = LocksAcquireNamedRequest { ttl_ms: Some(60_000), ..LocksAcquireNamedRequest::new(name.clone()) };
    let shared = LocksAcquireNamedRequest { mode: Some(Some(Mode::Shared)), wait_ms: Some(Some(1)), ..once.clone() };
    let poll = LocksAcquireNamedRequest { wait_ms: Some(Some(60_000)), poll_ms: Some(Some(1000)), ..once.clone() };

    let first = locks_acquire_named(config, once.clone()).await.unwrap();
    println!("granted {}", first.token.unwrap());
    println!("holder {}", locks_get_named(config, &name, None).await.unwrap().holders[0].token);
    for request in [once, shared] {
        let Err(Error::ResponseError(response)) = locks_acquire_named(config, request).await else { panic!() };
        let Some(LocksAcquireNamedError::Status409(problem)) = response.entity else { panic!("{response:?}") };
        println!("{}", serde_json::json!(problem.r#type).as_str().unwrap());
    }
    let waiter = locks_acquire_named(config, poll.clone()).await.unwrap();
    assert_eq!((waiter.waiting, waiter.token), (Some(true), None));
    println!("waiting {}", waiter.position.unwrap());
    println!("renewed {}", sessions_renew_given(config, Renewal::new(first.session.clone())).await.unwrap().ttl_ms);
    locks_release_named(config, ReleaseNamed::new(name, first.session, first.token.unwrap())).await.unwrap();
    let again = LocksAcquireNamedRequest { session: Some(waiter.session), ..poll };
    let second = locks_acquire_named(config, again).await.unwrap();
    println!("granted {}", second.token.unwrap());
    sessions_end_given(config, Session::new(second.session.clone())).await.unwrap();
    let renewed = sessions_renew_given(config, Renewal::new(second.session)).await;
    let Err(Error::ResponseError(response)) = renewed else { panic!() };
    let Some(SessionsRenewGivenError::Status404(problem)) = response.entity else { panic!("{response:?}") };
    println!("{}", serde_json::json!(problem.r#type).as_str().unwrap());
}
