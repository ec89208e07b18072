use crate::node_error::NodeError;

#[test]
fn an_error_is_shown_with_its_causes() {
    let refused = reqwest::Client::builder().user_agent("a\nb").build();
    let error = refused.expect_err("no header has a line feed in it");
    assert_eq!(error.to_string(), "builder error", "it says no more itself");
    let shown = NodeError::other(&error).to_string();
    assert_eq!(shown, "builder error: failed to parse header value");
}
