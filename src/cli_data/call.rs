//! `raftctl call`: calls the program that the nodes of a cluster run.

use std::ffi::OsString;
use std::io::Read as _;

use raftctl_cli_shared::Context;
use raftctl_cli_shared::base::arguments::ReadOptions;
use raftctl_cli_shared::base::{facts, files};
use raftctl_cli_shared::connection::remote;
use raftctl_cli_shared::connection::requests::write::settle;
use raftctl_cli_shared::local::clusters::options_beside_program;
use raftctl_cli_shared::targets::selection;
use raftctl_client::{Cause, ClientError, DataRequest, Done};
use raftctl_diagnostic::advice::raftctl;
use raftctl_diagnostic::{Code, Exit, Failure};
use raftctl_kv::api::Reason;
use raftctl_kv::codec::text::TextReader;
use raftctl_kv::state_machine::ProgramAnswer;
use raftctl_node::program::lines::{as_json, json_string};
use raftctl_raft::Index;
use serde::Serialize;
use serde_json::value::RawValue;

/// Longest call that is read from stdin; the cluster's `limits.max_value_size` is lower.
const STDIN_BYTES_MAX: u64 = 16 << 20;

/// Call the program that the cluster runs
#[derive(Clone, Debug, clap::Args)]
#[command(add = facts::Heading("Read and write"))]
#[command(add = facts::asks_cluster())]
#[command(after_help = "\
Examples:
  raftctl cluster up -d --program 'python3 bank.py'
  raftctl call '{\"move\": 10, \"from\": \"ann\", \"to\": \"bob\"}'
  raftctl call --read '{\"balance\": \"bob\"}'
  raftctl call 'insert into colours values (1)'     text that is not JSON becomes a JSON string
  raftctl call - < request.json

A call takes effect once, in the same order on every node, and is answered once a majority has it on disk. With --read,
the program gets the request without a log entry. docs/develop/programs.md describes the lines that a program reads and prints.
Exits with 5 if the program answers with an error.")]
pub struct Args {
    /// JSON, or text; - reads it from stdin
    #[arg(value_name = "REQUEST", allow_hyphen_values = true)]
    pub request: OsString,

    /// Send a read-only request: the program gets it as a read, and no log entry is written
    #[arg(long)]
    pub read: bool,

    /// Pass the request as text, even if it is valid JSON
    #[arg(long)]
    pub text: bool,

    #[command(flatten)]
    pub reading: ReadOptions,
}

#[derive(Serialize)]
struct CalledView<'a> {
    /// Absent after an error, or if the nodes no longer keep the answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<&'a RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
    /// Whether the call was skipped, because it ended the program on all nodes. Absent if false.
    #[serde(rename = "skipped", skip_serializing_if = "core::ops::Not::not")]
    is_skipped: bool,
    /// Index of the call's log entry, or of the last entry that a read takes into account.
    index: u64,
    node: String,
}

pub fn run(context: &Context, arguments: &Args) -> Result<Exit, Failure> {
    let request = request(arguments)?;
    let node = arguments.reading.node.as_deref();
    let what = if arguments.read { "the read" } else { "the call" };
    let reply = if arguments.read {
        let at_least = Index(arguments.reading.at_least.unwrap_or(0));
        let read = DataRequest::read_program(request).reading(arguments.reading.consistency, at_least);
        remote::read_with_client(context, node, what, async |client| {
            let result = client.send(&read, context.timeout_or(remote::REQUEST_TIMEOUT)).await;
            result.map_err(|error| failure(context, what, &error))
        })?
    } else {
        selection::print_cluster_unless_named(context);
        let call = DataRequest::call_program(request);
        settle::send_single(context, node, what, &call, |error| failure(context, what, error))?
    };
    match reply.result {
        Ok(Done::Called { answer }) => {
            let printed = print(context, answer.as_ref(), reply.at, reply.node);
            if arguments.read { printed } else { context.printer.after_write(what, reply.at.0, printed) }
        }
        _ => Err(remote::unexpected_answer(what)),
    }
}

/// The request as JSON without line breaks.
fn request(arguments: &Args) -> Result<Vec<u8>, Failure> {
    let mut bytes = arguments.request.as_encoded_bytes().to_vec();
    if bytes == b"-" {
        bytes.clear();
        let read = TextReader::new(std::io::stdin()).take(STDIN_BYTES_MAX).read_to_end(&mut bytes);
        read.map_err(|error| files::unreadable(Code::Usage, "the request from stdin", &error))?;
    }
    let text = String::from_utf8(bytes).map_err(|_| {
        Failure::new(Code::Usage, "the request is not valid UTF-8")
            .fix("encode bytes, for example as base64 in a JSON string")
    })?;
    Ok(if arguments.text { json_string(&text) } else { as_json(&text) })
}

/// The failure of a request to the program. The cluster may take writes although the program makes no progress.
fn failure(context: &Context, what: &str, error: &ClientError) -> Failure {
    let failure = remote::failure(what, error);
    let ClientError::Unavailable(Cause::Refused { because, .. }) = error else { return failure };
    let here = selection::target(context).ok().and_then(|target| target.cluster);
    match here.filter(|_| because.is(Reason::NoProgram)) {
        Some(cluster) => {
            let options = format!("-d --cluster {} --program COMMAND", cluster.name);
            failure.fix((
                "specify the program: ",
                raftctl("cluster up").with(options).with(options_beside_program(&cluster)),
            ))
        }
        None => failure.fix((raftctl("status"), " shows the state of the program on each node")),
    }
}

fn print(context: &Context, given: Option<&ProgramAnswer>, index: Index, node: String) -> Result<Exit, Failure> {
    let printer = &context.printer;
    let (answer, error) = match given {
        Some(ProgramAnswer::Done(json)) => (Some(String::from_utf8_lossy(json)), None),
        Some(ProgramAnswer::Failed(because) | ProgramAnswer::Skipped(because)) => (None, Some(because.as_str())),
        _ => (None, None),
    };
    let is_skipped = matches!(given, Some(ProgramAnswer::Skipped(_)));
    if !printer.is_table() {
        let answer = answer.as_deref().map(serde_json::from_str::<&RawValue>).transpose();
        let answer = answer.map_err(|_| remote::unexpected_answer("the call"))?;
        printer.document("raftctl.called/v1", &CalledView { answer, error, is_skipped, index: index.0, node })?;
        return Ok(if error.is_some() { Exit::Condition } else { Exit::Done });
    }
    match (answer, error) {
        (Some(answer), _) => printer.json_line(answer)?,
        (None, Some(because)) if is_skipped => {
            return Err(Failure::new(
                Code::CallSkipped,
                format!("call {index} was skipped, because it crashed the program on all nodes"),
            )
            .cause(because)
            .exit(Exit::Condition));
        }
        (None, Some(because)) => {
            return Err(Failure::new(Code::CallFailed, "the program answered with an error")
                .cause(because)
                .exit(Exit::Condition));
        }
        (None, None) => printer.note("the call took effect; its answer is no longer kept"),
    }
    Ok(Exit::Done)
}
