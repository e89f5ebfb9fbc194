//! `quorate sim answer`: the child process in which a member runs a call of `quorate.v1.Laboratory`.
//!
//! `system/server/src/laboratory.rs` describes the exchange. The pages carry JSON, which `dashboard/src/lab/result.ts` describes.

use clap::{Args, ValueEnum};
use prost::Message;
use quorate_check::model::MODELS;
use quorate_check::txn::level::Level;
use quorate_client::native as pb;
use quorate_client::native::laboratory_play_request::Subject;
use quorate_client::native::laboratory_result::Verdict;
use quorate_client::native::laboratory_scenario::Kind;
use quorate_hunt::film::{self, Film};
use quorate_hunt::page::{self, Window};
use quorate_hunt::recipe::{self, Recipe};
use quorate_hunt::scenario::{SCENARIOS, Scenario, Stage};
use rustix::process::{Pid, getppid, setpriority_process};
use serde_json::{Value, json};
use std::io::{self, Read as _, Write as _};
use std::time::Duration;
use tonic::Code;

/// The most resident memory of this process.
const MAX_MEMORY: usize = 512 << 20;
/// The most bytes of a recipe, and the most characters of an error message.
const MAX_TEXT: usize = 4096;

#[derive(Args, Debug)]
pub struct AnswerArguments {
    #[arg(value_enum)]
    call: Call,
    /// The process id of the member
    #[arg(long, value_name = "PID")]
    parent: u32,
}

#[derive(ValueEnum, Clone, Copy, Debug)]
enum Call {
    List,
    Play,
    Check,
}

pub fn main(arguments: &AnswerArguments) -> Result<u8, String> {
    let parent = i32::try_from(arguments.parent).ok().and_then(Pid::from_raw);
    std::thread::spawn(move || watch(parent));
    // If the machine runs out of memory, the kernel should kill this process and not the member.
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    // On Linux the priority belongs to a thread, and later threads inherit it. So the thread above keeps the normal priority.
    setpriority_process(None, 19).map_err(|error| error.to_string())?;
    let mut input = Vec::new();
    io::stdin().read_to_end(&mut input).map_err(|error| error.to_string())?;
    let response = match arguments.call {
        Call::List => Ok(list().encode_to_vec()),
        Call::Play => decode(input).and_then(play).map(|result| result.encode_to_vec()),
        Call::Check => decode(input).and_then(check).map(|result| result.encode_to_vec()),
    };
    match response {
        Ok(response) => exit(Code::Ok, &response),
        Err(message) => {
            let message: String = message.chars().take(MAX_TEXT).collect();
            exit(Code::InvalidArgument, message.as_bytes())
        }
    }
}

/// Writes the output and ends the process. The lock on the output ensures that only one thread does so.
fn exit(code: Code, output: &[u8]) -> ! {
    let mut out = io::stdout().lock();
    let _ = out.write_all(output).and_then(|()| out.flush());
    std::process::exit(code as i32)
}

/// Ends the process when the member has ended, or when the process uses too much memory. A limit on the address space would not do,
/// because the allocator reserves far more than it uses.
fn watch(parent: Option<Pid>) {
    while getppid() == parent {
        let sizes = std::fs::read_to_string("/proc/self/statm").unwrap_or_default();
        let pages = sizes.split(' ').nth(1).and_then(|pages| pages.parse().ok()).unwrap_or(0_usize);
        if pages * rustix::param::page_size() > MAX_MEMORY {
            let message = format!("the laboratory needs more than {} MiB", MAX_MEMORY >> 20);
            exit(Code::ResourceExhausted, message.as_bytes());
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    std::process::exit(Code::Cancelled as i32)
}

fn decode<Request: Message + Default>(input: Vec<u8>) -> Result<Request, String> {
    Request::decode(bytes::Bytes::from(input)).map_err(|error| error.to_string())
}

fn list() -> pb::LaboratoryListResponse {
    let scenarios = SCENARIOS.iter().map(|scenario| pb::LaboratoryScenario {
        name: scenario.name.into(),
        title: scenario.title.into(),
        about: scenario.about.into(),
        kind: match scenario.stage {
            Stage::World { .. } => Kind::Simulation.into(),
            Stage::Story { .. } => Kind::Story.into(),
            Stage::Theorem { .. } | Stage::Figures { .. } => Kind::Experiment.into(),
        },
    });
    let models = MODELS.iter().map(|model| pb::LaboratoryModel {
        name: model.name.into(),
        about: model.about.into(),
        has_levels: model.has_levels(),
        has_registers: model.has_registers(),
    });
    pb::LaboratoryListResponse {
        scenarios: scenarios.collect(),
        models: models.collect(),
        levels: Level::ALL.map(|level| level.name().to_owned()).into(),
        worlds: recipe::Kind::names().split(", ").map(str::to_owned).collect(),
    }
}

fn play(request: pb::LaboratoryPlayRequest) -> Result<pb::LaboratoryResult, String> {
    match request.subject {
        None => Err("the request names neither a scenario nor a recipe".to_owned()),
        Some(Subject::Scenario(text) | Subject::Recipe(text)) if text.len() > MAX_TEXT => {
            Err(format!("a name or a recipe has at most {MAX_TEXT} bytes, not {}", text.len()))
        }
        Some(Subject::Scenario(name)) => super::list::scenario(&name)
            .map(play_scenario)
            .map_err(|known| format!("no scenario is called {name:?}: {known}")),
        Some(Subject::Recipe(text)) => {
            let recipe = text.parse::<Recipe>().map_err(|error| error.to_string())?;
            recipe.kind.check_sabotage(recipe.sabotage)?;
            let film = film::record(recipe.kind, recipe.plan().map_err(|error| error.to_string())?);
            let mut data = page::content(&film, &recipe.to_string(), &Window::default());
            data["recipe"] = json!(recipe.to_string());
            Ok(result(Some(&film), &data))
        }
    }
}

fn play_scenario(scenario: &Scenario) -> pb::LaboratoryResult {
    let (Scenario { name, title, about, .. }, played) = (scenario, scenario.play());
    let heading = format!("{name}: {title}");
    let window = Window { focus: scenario.focus(), ..Window::default() };
    let mut data = match &played.film {
        Some(film) => page::content(film, &heading, &window),
        None => json!({ "title": heading }),
    };
    let table = played.table.map(|table| json!({"columns": table.heading, "rows": table.rows}));
    data["scenario"] =
        json!({"name": name, "title": title, "about": about, "seen": played.seen, "table": table});
    result(played.film.as_ref(), &data)
}

fn result(film: Option<&Film>, data: &Value) -> pb::LaboratoryResult {
    let (verdict, property) = match film.map(|film| &film.ending.violation) {
        Some(Some(violation)) => (Verdict::Broken, violation.property),
        Some(None) => (Verdict::Kept, ""),
        None => (Verdict::Undecided, ""),
    };
    let (verdict, property) = (verdict.into(), property.to_owned());
    pb::LaboratoryResult { verdict, property, page: page::html(data) }
}

fn check(request: pb::LaboratoryCheckRequest) -> Result<pb::LaboratoryResult, String> {
    let title = request.title.clone();
    let check = crate::check::for_member(request, MAX_MEMORY / 2)?;
    let verdict = match check["verdict"].as_str() {
        Some("yes") => Verdict::Kept,
        Some("no") => Verdict::Broken,
        Some(_) | None => Verdict::Undecided,
    };
    let property = check["property"].as_str().unwrap_or_default().to_owned();
    let page = page::html(&json!({"title": title, "check": check}));
    Ok(pb::LaboratoryResult { verdict: verdict.into(), property, page })
}
