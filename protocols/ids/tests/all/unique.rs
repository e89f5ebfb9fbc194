//! The law of ids: no two are equal, though clocks jump, workers are killed, and their numbers are used again.

use quorate_base::Dice;
use quorate_ids::{Generator, IdError, Ids, Layout, Lease, Mark, Policy, Workers};
use std::time::Duration;

/// Four worker numbers for five processes.
const WORKER_BITS: u32 = 2;
const PROCESSES: usize = 5;

/// A clock that is wrong by some milliseconds.
pub struct Clock {
    pub ahead: u64,
}

impl Clock {
    pub fn now(&self, time: u64) -> Duration {
        Duration::from_millis(time + self.ahead)
    }

    /// Sets the clock forward or back: often by a little, sometimes by a minute.
    pub fn jump(&mut self, dice: &mut Dice) {
        let most = [10, 1_000, 60_000][dice.below(3) as usize];
        self.ahead = dice.below(most);
    }
}

struct World {
    dice: Dice,
    layout: Layout,
    window: Duration,
    workers: Workers,
    table_clock: Clock,
    clocks: [Clock; PROCESSES],
    /// What each process remembers; nothing when it was killed.
    processes: [Option<(Lease, Generator)>; PROCESSES],
    /// All ids, as ranges.
    ids: Vec<(u64, u64)>,
}

impl World {
    fn new(seed: u64, sequence_bits: u32) -> Result<World, IdError> {
        let mut dice = Dice::new(seed);
        let layout =
            Layout::new(Duration::from_millis(1), Duration::ZERO, WORKER_BITS, sequence_bits)?;
        let window = Duration::from_millis(dice.between(1, 100));
        Ok(World {
            dice,
            layout,
            window,
            workers: Workers::new(layout, window),
            table_clock: Clock { ahead: 0 },
            clocks: [(); PROCESSES].map(|()| Clock { ahead: 0 }),
            processes: [const { None }; PROCESSES],
            ids: Vec::new(),
        })
    }

    /// One process does something at this time.
    fn step(&mut self, time: u64, most: u64) -> Result<(), IdError> {
        let at = self.dice.below(PROCESSES as u64) as usize;
        match self.dice.below(100) {
            0 => self.table_clock.jump(&mut self.dice),
            1..4 => self.clocks[at].jump(&mut self.dice),
            4..6 => self.processes[at] = None,
            _ => {}
        }
        if self.processes[at].is_none() {
            let lease = match self.workers.lease(self.table_clock.now(time)) {
                Err(IdError::NoWorkerFree { .. }) => return Ok(()),
                lease => lease?,
            };
            let policies = [Policy::Continue, Policy::Wait, Policy::Refuse];
            let policy = policies[self.dice.below(3) as usize];
            let Lease { worker, begin, .. } = lease;
            let ids = Generator::new(self.layout, worker, policy, self.window, begin)?;
            self.processes[at] = Some((lease, ids));
        }
        let (now, count) = (self.clocks[at].now(time), self.dice.below(most));
        match self.take(at, now, count) {
            Ok(ids) => self.ids.extend(ids.ranges().map(|ids| (*ids.start(), *ids.end()))),
            Err(IdError::LeaseLost { .. }) => self.processes[at] = None,
            Err(IdError::Wait { .. } | IdError::WentBack { .. } | IdError::TooMany { .. }) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn take(&mut self, at: usize, now: Duration, count: u64) -> Result<Ids, IdError> {
        let (lease, ids) = self.processes[at].as_mut().expect("it has a lease");
        if self.dice.below(4) == 0
            && let Some(mark) = ids.next_mark(now)?
        {
            self.workers.store(lease, mark)?;
            ids.reserved(mark);
        }
        let mark: Mark = match ids.take(now, count) {
            Err(IdError::Unreserved { mark }) => mark,
            other => return other,
        };
        self.workers.store(lease, mark)?;
        if self.dice.below(20) == 0 {
            // Killed before it hears that the mark is stored.
            return Err(IdError::LeaseLost { worker: lease.worker });
        }
        ids.reserved(mark);
        ids.take(now, count)
    }
}

/// The number of ids in these inclusive ranges, if no two ranges share one.
pub fn count_distinct(mut ids: Vec<(u64, u64)>, layout: &Layout) -> Result<u64, String> {
    ids.sort_unstable();
    if let Some(pair) = ids.windows(2).find(|pair| pair[1].0 <= pair[0].1) {
        return Err(format!("{} was made twice: {:?}", pair[1].0, layout.parts(pair[1].0)));
    }
    Ok(ids.iter().map(|(first, last)| last - first + 1).sum())
}

fn simulate(seed: u64, sequence_bits: u32, steps: u64, most: u64) -> Result<u64, String> {
    let mut world = World::new(seed, sequence_bits).map_err(|error| error.to_string())?;
    let mut time = 0;
    for _ in 0..steps {
        time += world.dice.below(8);
        world.step(time, most).map_err(|error| error.to_string())?;
    }
    count_distinct(world.ids, &world.layout)
}

pub fn unique(seed: u64) -> Result<(), String> {
    let sequence_bits = (seed % 3 * 4) as u32;
    simulate(seed, sequence_bits, 2_000, 4 << sequence_bits).map(|_| ())
}
