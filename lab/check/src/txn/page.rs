//! Draws an HTML page about a refusal: each cycle as a ring of transactions, with the evidence as text below. The page
//! is one file without external references.

use std::f64::consts::TAU;
use std::fmt::Write as _;

use crate::json::{array, object, text};
use crate::txn::deps::Dep;
use crate::verdict::Refusal;

/// A cycle: the name of its anomaly, and each transaction with the dependency to the next one.
pub(crate) type Cycle = (String, Vec<(u32, Dep)>);

/// The radius of a transaction's circle.
const NODE: f64 = 20.0;

/// Draws the page.
pub(crate) fn draw(refusal: &Refusal, cycles: &[Cycle]) -> String {
    let figures: String = cycles.iter().map(ring).collect();
    let evidence: String = refusal.evidence.iter().map(|line| escape(line) + "\n").collect();
    include_str!("page.html")
        .replace("/*DATA*/", &data(cycles))
        .replace("/*TITLE*/", &escape(&format!("Not {}", refusal.property)))
        .replace("/*SUMMARY*/", &escape(&refusal.summary))
        .replace("/*CYCLES*/", &figures)
        // Inserted last, so that text in the history cannot be taken for one of the placeholders above.
        .replace("/*EVIDENCE*/", &evidence)
}

/// The cycles as JSON: each has the name of its anomaly, and each transaction with the dependency to the next one.
fn data(cycles: &[Cycle]) -> String {
    let step = |(txn, dep): &(u32, Dep)| array([txn.to_string(), text(name(*dep))].into_iter());
    let cycle = |(anomaly, steps): &Cycle| {
        array([text(anomaly), array(steps.iter().map(step))].into_iter())
    };
    object(&[("cycles", array(cycles.iter().map(cycle)))])
}

fn ring((anomaly, steps): &Cycle) -> String {
    let count = steps.len() as f64;
    let radius = 56.0 + 14.0 * count;
    let middle = radius + 2.5 * NODE;
    // A point on a circle. Steps are counted from the top.
    let at = |step: f64, radius: f64| {
        let angle = (step / count - 0.25) * TAU;
        (middle + radius * angle.cos(), middle + radius * angle.sin())
    };
    // The part of a step that a transaction's circle covers.
    let covered = (NODE + 3.0) * count / (TAU * radius);
    let size = 2.0 * middle;
    let mut figure = format!("<figure><svg width=\"{size:.0}\" height=\"{size:.0}\">");
    for (place, (txn, dep)) in steps.iter().enumerate() {
        let place = place as f64;
        let (from, to) = (at(place + covered, radius), at(place + 1.0 - covered, radius));
        let (node, label) = (at(place, radius), at(place + 0.5, radius + NODE));
        let _ = write!(
            figure,
            "<path d=\"M{:.1} {:.1}A{radius:.1} {radius:.1} 0 0 1 {:.1} {:.1}\" marker-end=\"url(#head)\"/>\
             <circle cx=\"{:.1}\" cy=\"{:.1}\" r=\"{NODE}\"/><text x=\"{:.1}\" y=\"{:.1}\">T{txn}</text>\
             <text x=\"{:.1}\" y=\"{:.1}\">{}</text>",
            from.0,
            from.1,
            to.0,
            to.1,
            node.0,
            node.1,
            node.0,
            node.1 + 4.0,
            label.0,
            label.1 + 4.0,
            name(*dep),
        );
    }
    let _ = writeln!(figure, "</svg><figcaption>{}</figcaption></figure>", escape(anomaly));
    figure
}

/// The usual abbreviation of a dependency.
fn name(dep: Dep) -> &'static str {
    match dep {
        Dep::Ww => "ww",
        Dep::Wr => "wr",
        Dep::Rw | Dep::Via | Dep::RwProcess | Dep::RwRealtime => "rw",
        Dep::Process => "session",
        Dep::Realtime => "time",
    }
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}
