//! The MCP agents that `--for` knows. Their redirect URIs are listed, so that a login needs no fetch of a document.

use super::known::WEB;
use super::{Application, Step};

/// How an agent finds its client.
#[derive(Debug, Clone, Copy)]
pub enum AgentIdentity {
    /// It sends this URL as its `client_id`.
    MetadataUrl(&'static str),
    /// It registers its redirect URIs.
    Registration,
}

const AGENT: Application = Application {
    public: true,
    scopes: &["openid", "profile", "email", "offline_access"],
    note: "Replace the URL with that of your MCP server. The tenant must list that server as an API \
           that is open to agents: see `docs/connect/mcp.md`.",
    ..WEB
};

pub(super) const CHATGPT: Application = Application {
    name: "chatgpt",
    title: "ChatGPT",
    agent: Some(AgentIdentity::MetadataUrl("https://chatgpt.com/oauth/client.json")),
    redirect_uris: &["https://chatgpt.com/connector_platform_oauth_redirect"],
    steps: &[Step {
        place: "ChatGPT's form for a new connector",
        language: "text",
        lines: "MCP server URL: https://mcp.example.com/mcp\nAuthentication: OAuth",
    }],
    ..AGENT
};

pub(super) const CLAUDE: Application = Application {
    name: "claude",
    title: "Claude",
    agent: Some(AgentIdentity::MetadataUrl("https://claude.ai/oauth/mcp-oauth-client-metadata")),
    redirect_uris: &["https://claude.ai/api/mcp/auth_callback"],
    steps: &[Step {
        place: "Claude's form for a custom connector",
        language: "text",
        lines: "MCP server URL: https://mcp.example.com/mcp",
    }],
    ..AGENT
};

pub(super) const CLAUDE_CODE: Application = Application {
    name: "claude-code",
    title: "Claude Code",
    agent: Some(AgentIdentity::MetadataUrl("https://claude.ai/oauth/claude-code-client-metadata")),
    redirect_uris: &["http://localhost/callback", "http://127.0.0.1/callback"],
    steps: &[Step {
        place: "a shell, for each user",
        language: "sh",
        lines: "claude mcp add --transport http example https://mcp.example.com/mcp",
    }],
    ..AGENT
};

pub(super) const CODEX: Application = Application {
    name: "codex",
    title: "Codex",
    agent: Some(AgentIdentity::MetadataUrl("https://chatgpt.com/oauth/codex/client.json")),
    redirect_uris: &["http://127.0.0.1/callback"],
    steps: &[Step {
        place: "a shell, for each user",
        language: "sh",
        lines: "codex mcp add example --url https://mcp.example.com/mcp\ncodex mcp login example",
    }],
    ..AGENT
};

pub(super) const CURSOR: Application = Application {
    name: "cursor",
    title: "Cursor",
    agent: Some(AgentIdentity::Registration),
    redirect_uris: &["http://localhost:8787/callback", "https://www.cursor.com/agents/mcp/oauth/callback"],
    steps: &[Step {
        place: ".cursor/mcp.json",
        language: "json",
        lines: r#"{"mcpServers": {"example": {"url": "https://mcp.example.com/mcp"}}}"#,
    }],
    ..AGENT
};

pub(super) const MCP_LOCAL: Application = Application {
    name: "mcp-local",
    title: "Local MCP agent",
    run: Some("SDKs 2.6.0 and 2.4.1"),
    agent: Some(AgentIdentity::Registration),
    redirect_uris: &["http://127.0.0.1", "http://localhost"],
    steps: &[Step {
        place: "any agent on the user's device that registers itself",
        language: "text",
        lines: "MCP server URL: https://mcp.example.com/mcp",
    }],
    ..AGENT
};

pub(super) const VSCODE: Application = Application {
    name: "vscode",
    title: "Visual Studio Code",
    agent: Some(AgentIdentity::MetadataUrl("https://vscode.dev/oauth/client-metadata.json")),
    redirect_uris: &["http://127.0.0.1:33418/", "https://vscode.dev/redirect"],
    steps: &[Step {
        place: ".vscode/mcp.json",
        language: "json",
        lines: r#"{"servers": {"example": {"type": "http", "url": "https://mcp.example.com/mcp"}}}"#,
    }],
    ..AGENT
};
