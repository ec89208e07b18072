//! Connects the tools to `rmcp`, which implements the protocol.

use super::tools::{self, Tool};
use super::{Session, arguments};
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, ContentBlock, Implementation,
    ListToolsResult, PaginatedRequestParams, ServerCapabilities, ServerConfig, ToolAnnotations,
};
use rmcp::service::{RequestContext, ServerInitializeError};
use rmcp::{ErrorData, RoleServer, ServerHandler};

const ASSISTANT_INSTRUCTIONS: &str = include_str!("instructions.txt");

pub(super) async fn serve(session: Session) -> Result<(), String> {
    match Box::pin(rmcp::serve_server(session, rmcp::transport::stdio())).await {
        Ok(running) => running.waiting().await.map(drop).map_err(|error| error.to_string()),
        Err(ServerInitializeError::ConnectionClosed(_)) => Ok(()),
        Err(error) => Err(error.to_string()),
    }
}

impl ServerHandler for Session {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().build())
            .with_server_info(Implementation::new("sojourn", env!("CARGO_PKG_VERSION")))
            .with_instructions(ASSISTANT_INSTRUCTIONS)
    }

    async fn list_tools(
        &self,
        _: Option<PaginatedRequestParams>,
        _: RequestContext<RoleServer>,
    ) -> Result<ListToolsResult, ErrorData> {
        let listed = tools::offered_tools(self).map(|tool| describe_tool(tool, self));
        Ok(ListToolsResult::with_all_items(listed.collect()))
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        _: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let tool =
            tools::find(self, &request.name).map_err(|why| ErrorData::invalid_params(why, None))?;
        let result = match tool.call(self, request.arguments.unwrap_or_default()).await {
            Ok(text) => CallToolResult::success(vec![ContentBlock::text(text)]),
            Err(text) => CallToolResult::error(vec![ContentBlock::text(text)]),
        };
        Ok(result.into())
    }
}

fn describe_tool(tool: &Tool, session: &Session) -> rmcp::model::Tool {
    let schema = arguments::schema(&tool.offered_parameters(session));
    let hints =
        ToolAnnotations::new().read_only(tool.is_read_only()).destructive(false).open_world(false);
    rmcp::model::Tool::new(tool.name, tool.description, schema).with_annotations(hints)
}
