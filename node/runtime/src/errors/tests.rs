use crate::errors::{invalid_field, invalid_fields, item_error, reason, reply_to_status};
use sojourn_engine::convert::signal::Violation;
use sojourn_engine::request::Reply;
use std::time::Duration;
use tonic::Status;
use tonic_types::{ErrorDetails, StatusExt};

/// The default limit on trailers in gRPC clients.
const CLIENT_TRAILER_LIMIT_BYTES: usize = 8_192;

fn trailer_bytes(status: &Status) -> usize {
    let headers = status.clone().into_http::<()>();
    let bytes = |(name, value): (&http::HeaderName, &http::HeaderValue)| {
        name.as_str().len() + value.len() + 32
    };
    headers.headers().iter().map(bytes).sum()
}

#[test]
fn an_owners_error_keeps_its_code_message_and_details_when_forwarded() {
    let replies = [
        Reply::Overloaded { cause: "overloaded_history", retry_after: Duration::from_millis(200) },
        Reply::Refused("it is held".into()),
        Reply::Unknown("no answer".into()),
        Reply::NotOwner,
        Reply::Internal("a bug".into()),
    ];
    for reply in replies {
        let direct = reply_to_status(reply.clone());
        let passed = reply_to_status(Reply::Error(item_error(&direct)));
        assert_eq!((direct.code(), direct.message()), (passed.code(), passed.message()));
        let direct = direct.get_error_details();
        let passed = passed.get_error_details();
        let shown = |d: &ErrorDetails| format!("{:?} {:?}", d.error_info(), d.retry_info());
        assert_eq!(shown(&direct), shown(&passed), "{reply:?}");
    }
    let wrong = invalid_field("signal.type", "expected a slug");
    let passed = reply_to_status(Reply::Error(item_error(&wrong)));
    let wrong = wrong.get_error_details();
    let passed = passed.get_error_details();
    let shown = |d: &ErrorDetails| format!("{:?}", d.bad_request());
    assert_eq!(shown(&wrong), shown(&passed));
}

#[test]
fn a_long_error_message_is_truncated_to_fit_client_limits() {
    for text in ["a long reason ".repeat(900), "é".repeat(9_000)] {
        let refused = reply_to_status(Reply::Refused(text.clone()));
        assert!(trailer_bytes(&refused) < CLIENT_TRAILER_LIMIT_BYTES);
        let shown = refused.message().trim_end_matches('…');
        assert!(text.starts_with(shown) && shown.len() > 400, "{shown}");
        assert_eq!(reason(&refused).as_deref(), Some("refused"));
    }
}

#[test]
fn an_error_with_many_invalid_fields_fits_in_the_trailers() {
    let violations: Vec<_> = (0..500)
        .map(|n| Violation {
            field: format!("text:{n}:1: stages[{n}]"),
            description: "é".repeat(if n == 7 { 9_000 } else { 40 }),
        })
        .collect();
    let status = invalid_fields(&violations);
    assert!(trailer_bytes(&status) < CLIENT_TRAILER_LIMIT_BYTES);
    let details = status.get_error_details();
    let violations = &details.bad_request().unwrap().field_violations;
    let (last, shown) = violations.split_last().unwrap();
    assert_eq!(shown[0].field, "text:0:1: stages[0]");
    assert_eq!(last.description, format!("and {} more", 500 - shown.len()));
    assert!(status.message().ends_with(&last.description));
}
