//! The world that a command runs: a seed, a recipe or the name of a scenario.

use clap::Args;
use quorate_hunt::film::{self, Film};
use quorate_hunt::recipe::{self, Kind, NODES, Recipe};
use quorate_hunt::scenario;
use quorate_hunt::story_film;
use quorate_protocols::registry;
use std::time::Duration;

/// A world by its seed, its recipe or its name.
#[derive(Args, Debug)]
pub struct Subject {
    /// A seed (17), a recipe ('raft/5/17 keep=3,9 loss=0'), a scenario (see `quorate sim list`) or a file with a story of the protocol in --world (my.story)
    #[arg(value_name = "SEED")]
    seed: String,
    #[command(flatten)]
    world: World,
}

/// Which world a bare seed is about.
#[derive(Args, Debug)]
pub struct World {
    #[arg(long, value_name = "WORLD", default_value = "raft", value_parser = kind, help = worlds())]
    pub world: Kind,
    /// How many members it has; 5 for raft, 3 for server, 8 machines for members and 3 to 6 for another protocol if not given
    #[arg(long, value_name = "N", value_parser = nodes)]
    pub nodes: Option<u64>,
    /// A bug on purpose: release-early, ignore-syncs, skip-dedup, skip-read-index, skip-admission, misapply
    #[arg(long, value_name = "BUG", default_value = "none", value_parser = sabotage)]
    pub sabotage: String,
}

fn worlds() -> String {
    let others = registry::ALL.iter().map(|entry| entry.name).collect::<Vec<_>>().join(", ");
    format!(
        "What runs in it: raft (consensus alone), server (Raft and the store, with clients), whole-strong and the other whole-* (all layers of a member), members (servers that come and go), keyspaces (servers with many), or another protocol: {others}"
    )
}

fn kind(text: &str) -> Result<Kind, String> {
    text.parse().map_err(|error: recipe::BadRecipe| error.to_string())
}

fn nodes(text: &str) -> Result<u64, String> {
    let number = text.parse().ok().filter(|number| NODES.contains(number));
    number.ok_or_else(|| format!("a world has {} to {} members", NODES.start(), NODES.end()))
}

fn sabotage(name: &str) -> Result<String, String> {
    recipe::sabotage(name).map(|_| name.to_owned()).map_err(|error| error.to_string())
}

/// Parses a time such as 1.5s or 200ms.
pub fn time(text: &str) -> Result<Duration, String> {
    crate::check::duration(text)
}

/// The recording of a world.
pub struct Played {
    /// All events.
    pub film: Film,
    /// The recipe to run the world again, or its scenario.
    pub title: String,
    /// The period that a page shows first.
    pub focus: Option<(Duration, Duration)>,
}

impl Subject {
    /// Runs the world and records it.
    ///
    /// # Errors
    /// There is no such world; the message says what there is.
    pub fn play(&self) -> Result<Played, String> {
        if let Some(scenario) = scenario::find(&self.seed) {
            let theorem = || {
                format!(
                    "{} has no recording to draw: `quorate sim run` tells what it shows",
                    scenario.name
                )
            };
            let film = scenario.play().film.ok_or_else(theorem)?;
            let title = format!("{}: {}", scenario.name, scenario.title);
            return Ok(Played { film, title, focus: scenario.focus() });
        }
        if self.seed.ends_with(".story") {
            return story(&self.seed, self.world.world);
        }
        let World { world, nodes, sabotage } = &self.world;
        let read = Recipe::read(&self.seed, *world, *nodes);
        let mut recipe =
            read.map_err(|error| format!("{error}; scenarios are in `quorate sim list`"))?;
        if sabotage != "none" {
            recipe.sabotage = recipe::sabotage(sabotage).map_err(|error| error.to_string())?;
        }
        recipe.kind.check_sabotage(recipe.sabotage)?;
        let plan = recipe.plan().map_err(|error| error.to_string())?;
        let film = film::record(recipe.kind, plan);
        Ok(Played { film, title: recipe.to_string(), focus: None })
    }
}

/// Runs a story from a file.
fn story(path: &str, world: Kind) -> Result<Played, String> {
    let entry = registry::find(world.name()).filter(|entry| entry.has_stories());
    let entry = entry.ok_or_else(|| {
        let name = world.name();
        format!("{path}: --world {name} has no such stories; name another protocol (see --help)")
    })?;
    let text = std::fs::read_to_string(path).map_err(|error| format!("{path}: {error}"))?;
    let paragraphs = story_film::play(entry, &text).map_err(|error| format!("{path}: {error}"))?;
    Ok(Played { film: story_film::film(entry, &paragraphs), title: path.to_owned(), focus: None })
}
