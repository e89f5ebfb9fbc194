//! Samples of the keys that requests use, and the heat map that is estimated from them.
//!
//! Each keyspace has its own samples, so a busy one does not hide a quiet one. A sample has a weight: the number of requests that it stands for.

use super::KEPT_SECONDS;
use super::measure::{Access, random};
use bytes::Bytes;
use quorate_wire::native::v1 as pb;
use std::collections::BTreeMap;

/// Samples are kept for windows of this many seconds.
pub const WINDOW: u32 = 10;
pub const COLUMNS: u32 = 60;
const ROWS: usize = 48;

/// The samples that one thread takes of one keyspace in a second.
const PER_SECOND: usize = 64;
/// The samples of a window, or of a column. A window that only the wider columns show keeps a quarter of them.
const PER_WINDOW: usize = 384;
/// The samples of all keyspaces together. They take at most 15 MB.
const MOST: usize = 120_000;

/// A uniform choice among the requests of a second (Vitter's algorithm R).
#[derive(Default)]
pub struct Reservoir {
    offered: u64,
    kept: Vec<Access>,
}

impl Reservoir {
    pub fn offer(&mut self, access: Access) {
        self.offered += 1;
        if self.kept.len() < PER_SECOND {
            self.kept.push(access);
        } else if let Some(place) = self.kept.get_mut(random(self.offered) as usize) {
            *place = access;
        }
    }
}

/// A key, and the number of requests that it stands for in the window that begins at `time`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Sample {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: Bytes,
    #[prost(bool, tag = "2")]
    is_write: bool,
    #[prost(float, tag = "3")]
    weight: f32,
    #[prost(uint32, tag = "4")]
    pub time: u32,
}

/// Leaves at most `most` samples with the same total weight. They are chosen at equal distances of weight in the order of the keys, so every range of keys keeps
/// its share.
fn thin(samples: &mut Vec<Sample>, most: usize) {
    if samples.len() <= most {
        return;
    }
    samples.sort_by(|a, b| (a.is_write, &a.key).cmp(&(b.is_write, &b.key)));
    let distance = samples.iter().map(|sample| f64::from(sample.weight)).sum::<f64>() / most as f64;
    let mut passed = random(1_000) as f64 / 1_000.0;
    samples.retain_mut(|sample| {
        passed += f64::from(sample.weight) / distance;
        sample.weight = (passed.floor() * distance) as f32;
        passed = passed.fract();
        sample.weight > 0.0
    });
    samples.truncate(most);
    samples.shrink_to_fit();
}

/// Thins the samples of each column, before they are sent to another member.
pub fn thin_columns(samples: Vec<Sample>, step: u32) -> Vec<Sample> {
    let mut columns = BTreeMap::<u32, Vec<Sample>>::new();
    samples.into_iter().for_each(|it| columns.entry(it.time / step.max(1)).or_default().push(it));
    columns.values_mut().for_each(|column| thin(column, PER_WINDOW));
    columns.into_values().flatten().collect()
}

/// The samples of the last hour, by window and keyspace.
#[derive(Default)]
pub struct Heat {
    windows: BTreeMap<(u32, u64), Vec<Sample>>,
    /// The window in which the limits were last enforced.
    limited_in: u32,
}

impl Heat {
    /// Adds the samples of a second that has ended.
    pub fn add(&mut self, second: u32, reservoirs: BTreeMap<u64, Reservoir>, now: u32) {
        let time = second / WINDOW * WINDOW;
        for (keyspace, Reservoir { offered, kept }) in reservoirs {
            let weight = offered as f32 / kept.len() as f32;
            let window = self.windows.entry((time, keyspace)).or_default();
            window.extend(kept.iter().map(|access| {
                let key = Bytes::copy_from_slice(access.key());
                Sample { key, is_write: access.is_write, weight, time }
            }));
            if window.len() > 2 * PER_WINDOW {
                thin(window, PER_WINDOW);
            }
        }
        if std::mem::replace(&mut self.limited_in, now / WINDOW) != now / WINDOW {
            self.limit(now);
        }
    }

    /// Removes old windows. If too many samples remain, all windows get fewer, and at last the oldest ones go.
    fn limit(&mut self, now: u32) {
        self.windows.retain(|(time, _), _| time.abs_diff(now) <= KEPT_SECONDS);
        let (mut most, mut total) = (PER_WINDOW, usize::MAX);
        while total > MOST && most >= 4 {
            for ((time, _), window) in &mut self.windows {
                thin(window, if time.abs_diff(now) > COLUMNS * WINDOW { most / 4 } else { most });
            }
            (most, total) = (most / 2, self.windows.values().map(Vec::len).sum());
        }
        while total > MOST {
            total -= self.windows.pop_first().map_or(total, |(_, window)| window.len());
        }
    }

    pub fn samples(&self, keyspace: u64, prefix: &[u8], since: u32) -> Vec<Sample> {
        let windows = self.windows.range((since, 0)..).filter(|((_, id), _)| *id == keyspace);
        let samples = windows.flat_map(|(_, window)| window);
        samples.filter(|sample| sample.key.starts_with(prefix)).cloned().collect()
    }
}

/// Divides samples into ranges with equally many keys. A key with a sixteenth of all requests gets a row of its own.
pub fn map(mut samples: Vec<Sample>, since: u32, step: u32) -> pb::HeatMapResponse {
    samples.retain(|sample| (since..since + COLUMNS * step).contains(&sample.time));
    samples.sort_by(|a, b| a.key.cmp(&b.key));
    let weight = |samples: &[Sample]| samples.iter().map(|it| f64::from(it.weight)).sum::<f64>();
    let (keys, total) = (Vec::from_iter(samples.chunk_by(|a, b| a.key == b.key)), weight(&samples));
    let is_hot = |key: &[Sample]| 16.0 * weight(key) > total;
    // Each hot key takes one row, and may split another one.
    let ordinary_rows = ROWS - 2 * keys.iter().filter(|key| is_hot(key)).count();
    let keys_per_row = keys.len().div_ceil(ordinary_rows).max(1);
    let runs = keys.chunk_by(|a, b| !is_hot(a) && !is_hot(b));
    let row = |keys: &[&[Sample]]| {
        let mut columns = [[0.0_f32; COLUMNS as usize]; 2];
        for sample in keys.iter().copied().flatten() {
            let column = (sample.time - since) / step;
            columns[usize::from(sample.is_write)][column as usize] += sample.weight;
        }
        let [reads, writes] = columns.map(|sums| sums.map(|sum| sum.round() as u32).to_vec());
        let (first, last) = (keys[0][0].key.clone(), keys[keys.len() - 1][0].key.clone());
        pb::HeatMapRow { first, last, reads, writes }
    };
    let rows = runs.flat_map(|run| run.chunks(keys_per_row)).map(row).collect();
    pb::HeatMapResponse { time: since, step_seconds: step, rows }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One second with writes of these keys.
    fn second(keys: impl Iterator<Item = String>) -> Reservoir {
        let mut reservoir = Reservoir::default();
        keys.for_each(|key| reservoir.offer(Access::new(0, key.as_bytes(), true)));
        reservoir
    }

    #[test]
    fn a_hot_key_has_its_own_row_in_the_columns_in_which_it_was_hot() {
        let mut heat = Heat::default();
        for time in 0..600 {
            let key = |n| if time >= 300 && n % 2 == 0 { 500 } else { 2 * (n % 499) + 1 };
            let busy = second((0..500).map(|n| format!("k{:03}", key(n))));
            let quiet = second(std::iter::once("rare".to_owned()));
            heat.add(time, BTreeMap::from([(0, busy), (7, quiet)]), time + 1);
        }
        let rows = map(thin_columns(heat.samples(0, b"", 0), WINDOW), 0, WINDOW).rows;
        assert!(rows.len() <= ROWS && rows.is_sorted_by(|a, b| a.last < b.first));
        let hot = rows.iter().find(|row| row.first == "k500").expect("a row of the hot key");
        assert_eq!((&hot.last, &hot.writes[..30]), (&hot.first, &[0; 30][..]));
        // Half of the 150,000 writes; the standard deviation of the estimate is below 600.
        assert!(hot.writes.iter().sum::<u32>().abs_diff(75_000) < 5_000, "{hot:?}");
        let all: u32 = rows.iter().flat_map(|row| &row.writes).sum();
        assert!(all.abs_diff(300_000) < 3_000, "{all}");
        assert_eq!(map(heat.samples(7, b"ra", 0), 0, WINDOW).rows[0].writes, [10; 60]);
    }

    #[test]
    fn many_keyspaces_stay_within_the_limit() {
        let mut heat = Heat::default();
        for time in (0..100).map(|window| window * WINDOW) {
            let keys = || second((0..20).map(|n| n.to_string()));
            heat.add(time, (0..100).map(|keyspace| (keyspace, keys())).collect(), time + WINDOW);
            assert!(heat.windows.values().map(Vec::len).sum::<usize>() <= MOST);
        }
        assert_eq!(heat.windows.len(), 100 * 100, "the windows are thinned, not removed");
    }
}
