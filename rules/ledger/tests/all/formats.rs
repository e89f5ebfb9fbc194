//! Trees, notes, policies, proofs and tiles, as a reader without a server sees them.

use crate::world::{World, append, start};
use crate::{founded, holds, key, roster};
use quorate_base::{Dice, NodeId};
use quorate_engine::MemEngine;
use quorate_ledger::tiles::{self, Tile};
use quorate_ledger::tree::{Hash, are_included, is_consistent, root_of};
use quorate_ledger::{
    Error, Event, Founding, Note, Policy, Proof, Replica, Roster, backup, writers,
};
use std::collections::BTreeMap;

fn entry(index: u64) -> String {
    format!("entry {index}")
}

fn root(size: u64) -> Hash {
    root_of(&Vec::from_iter((0..size).map(|index| Hash::leaf(entry(index).as_bytes()))))
}

/// Grows a ledger to a size. Its first replica restarts before, so the edge of the tree comes from the engine.
fn grow(world: &mut World, size: u64) {
    let old = world.checkpoint(0).map_or(0, |it| it.size);
    world.restart(0, true);
    for first in (old..size).step_by(10_000) {
        world.perform(0, first, append(first, (first..size.min(first + 10_000)).map(entry)));
    }
    world.pass(1_000);
}

fn ledger(size: u64) -> World {
    let mut world = World::new(founded("audit", 4), 4, 1);
    grow(&mut world, size);
    world
}

/// Proofs agree with the definition of the tree, and fit no other leaf, index, size or root.
pub fn trees(seed: u64) -> Result<(), String> {
    let size = [1, 2, 7, 16, 17, 33].get(seed as usize).copied();
    let size = size.unwrap_or_else(|| Dice::new(seed).between(250, 300));
    let (world, new, other) = (ledger(size), (size, root(size)), Hash::leaf(b"other"));
    let mut reader = world.reader(0);
    for index in 0..size {
        let (hashes, leaf) =
            (reader.proof(index).unwrap().hashes, Hash::leaf(entry(index).as_bytes()));
        let fits = |leaf, index| are_included(&[leaf], index, new, &hashes);
        holds(fits(leaf, index) && !fits(other, index) && !fits(leaf, index ^ 1), || {
            format!("entry {index}")
        })?;
    }
    for first in (0..size).step_by(1 + size as usize / 20) {
        let end = Dice::new(first).between(first + 1, size);
        let hashes = reader.inclusion(first..end).unwrap();
        let mut leaves = Vec::from_iter((first..end).map(|it| Hash::leaf(entry(it).as_bytes())));
        holds(are_included(&leaves, first, new, &hashes), || format!("{first} to {end}"))?;
        leaves[(end - first) as usize / 2] = other;
        holds(!are_included(&leaves, first, new, &hashes), || {
            format!("others for {first} to {end}")
        })?;
    }
    for old in 0..=size {
        let (hashes, old) = (reader.consistency(old, size).unwrap(), (old, root(old)));
        let is_exact = !is_consistent((old.0, other), new, &hashes)
            && (old.0 == 0 || !is_consistent(old, (size, other), &hashes))
            && !is_consistent(old, new, &[&hashes[..], &[other]].concat());
        holds(is_consistent(old, new, &hashes) && is_exact, || {
            format!("from {} to {size}", old.0)
        })?;
    }
    Ok(())
}

fn signed(text: String, keys: &[u64]) -> Note {
    Note::signed(text, &Vec::from_iter(keys.iter().map(|it| key(*it))))
}

/// Only a quorum of different keys counts, and only for the sizes of their epoch.
pub fn policies(_seed: u64) -> Result<(), String> {
    let mut policy = founded("audit", 4);
    let (origin, next) = (policy.origin().to_owned(), roster((5..=8).map(|id| (id, id))));
    let handover = format!(
        "quorate-ledger v1 handover\norigin {origin}\nepoch 1\nblocks 3 {}\nentries 10 {}\n{next}",
        root(0),
        root(10)
    );
    holds(policy.extend(signed(handover.clone(), &[5, 6, 7])).is_err(), || {
        "a roster appoints itself".into()
    })?;
    policy.extend(signed(handover, &[1, 2, 4])).map_err(|it| it.to_string())?;
    assert_eq!(policy.to_string().parse(), Ok(policy.clone()));
    for (size, keys, is_believed) in [
        (9, &[1, 2, 3][..], true),
        (9, &[1, 2, 3, 50], true),
        (9, &[1, 2, 50], false),
        (9, &[1, 2, 2], false),
        (9, &[5, 6, 7], false),
        (10, &[1, 2, 3], true),
        (10, &[5, 6, 7], true),
        (10, &[1, 2, 7], false),
        (11, &[1, 2, 3, 4], false),
        (11, &[6, 7, 8], true),
    ] {
        let result = policy.check(&signed(format!("{origin}\n{size}\n{}\n", root(size)), keys));
        holds(result.is_ok() == is_believed, || format!("{keys:?} sign {size}: {result:?}"))?;
    }
    let other_end = policy.check(&signed(format!("{origin}\n10\n{}\n", root(9)), &[1, 2, 3]));
    holds(other_end == Err(Error::Forked { seen: 10, offered: 10 }), || format!("{other_end:?}"))
}

#[test]
fn every_flipped_bit_of_a_proof_is_refused() {
    let world = ledger(5);
    let mut proof = world.reader(0).proof(2).unwrap();
    // A signature beyond the quorum may be damaged so that it belongs to an unknown key.
    let lines = proof.checkpoint.to_string();
    proof.checkpoint = String::from_iter(lines.split_inclusive('\n').take(7)).parse().unwrap();
    let check = |bytes: Vec<u8>| {
        let proof: Proof = String::from_utf8(bytes).ok()?.parse().ok()?;
        world.policy.check_proof(&proof).ok()
    };
    let bytes = proof.to_string().into_bytes();
    assert_eq!(check(bytes.clone()).map(|it| it.size), Some(5));
    for bit in 0..bytes.len() * 8 {
        let mut flipped = bytes.clone();
        flipped[bit / 8] ^= 1 << (bit % 8);
        assert_eq!(check(flipped), None, "bit {bit} of {proof}");
    }
}

#[test]
fn a_shorter_ledger_and_another_one_have_different_messages() {
    let (short, long) = (ledger(3), ledger(6));
    let mut other = World::new(founded("audit", 4), 4, 1);
    other.perform(0, 0, append(0, ["other"; 8]));
    other.pass(100);
    let (policy, seen) = (&long.policy, long.checkpoint(0).unwrap());
    let error =
        policy.check_growth(&seen, &short.reader(0).checkpoint().unwrap().0, &[]).unwrap_err();
    assert!(error.to_string().contains("shows 3 entries, and had 6"), "{error}");
    let (note, proof) = other.growth(0, 6).unwrap();
    assert_eq!(
        policy.check_growth(&seen, &note, &proof),
        Err(Error::Forked { seen: 6, offered: 8 })
    );
    assert!(
        founded("audit2", 4).check(&note).unwrap_err().to_string().contains("not of \"audit2/")
    );
}

#[test]
fn an_export_that_is_renewed_in_place_serves_older_checkpoints() {
    let (mut world, mut files, mut checkpoints) = (ledger(0), BTreeMap::new(), Vec::new());
    for size in [0, 200, 256, 65_536 + 300, 65_536 + 310] {
        let old = world.checkpoint(0).unwrap();
        grow(&mut world, size);
        let mut builder =
            tiles::Builder::resume(&old, |it| files.get(&it.to_string()).cloned()).unwrap();
        let full =
            Vec::from_iter((old.size..size).flat_map(|it| builder.push(entry(it).as_bytes())));
        let mut reader = world.reader(0);
        for (tile, bytes) in full.into_iter().chain(builder.partial()) {
            assert_eq!(
                (tile.to_string().parse(), tile.read(&mut reader)),
                (Ok(tile), Ok(bytes.clone()))
            );
            files.retain(|path: &String, _| !path.starts_with(&format!("{tile}.p/")));
            files.insert(tile.to_string(), bytes);
        }
        if size == 256 {
            assert_eq!(
                Vec::from_iter(files.keys()),
                ["tile/0/000", "tile/1/000.p/1", "tile/entries/000"]
            );
        }
        checkpoints.push(world.checkpoint(0).unwrap());
    }
    let check = |checkpoint, files: &BTreeMap<_, _>| {
        tiles::check(checkpoint, |it| files.get(&it.to_string()).cloned(), |_| ())
    };
    assert!(checkpoints.iter().all(|it| check(it, &files).is_ok()));
    for path in ["tile/0/000", "tile/entries/000"] {
        let mut damaged = files.clone();
        damaged.get_mut(path).unwrap()[5] ^= 1;
        assert!(check(&checkpoints[1], &damaged).is_err(), "{path}");
    }
    let beyond = "tile/0/x001/x234/067".parse::<Tile>().unwrap().read(&mut world.reader(0));
    assert!(beyond.unwrap_err().to_string().contains("65846 entries has no tile/0/x001/x234/067"));
    for path in [
        "tile/0/1",
        "tile/0/x000/001",
        "tile/8/000",
        "tile/0/000.p/256",
        "tile/0/000.p/0",
        "tile/../000",
    ] {
        assert!(path.parse::<Tile>().is_err(), "{path}");
    }
}

#[test]
fn rosters_and_names_are_checked() {
    let of = |keys: &[u64]| {
        Roster::new((1..).zip(keys).map(|(id, it)| (NodeId(id), key(*it).public().clone())))
    };
    assert!(of(&[1, 2, 3]).unwrap_err().to_string().contains("needs 4 replicas"));
    assert!(of(&[1, 2, 3, 3]).unwrap_err().to_string().contains("a key of its own"));
    assert_eq!([4, 5, 6, 7].map(|count| founded("a", count).epoch().roster.quorum()), [3, 4, 5, 5]);
    assert!("茶".repeat(9_000).parse::<Proof>().unwrap_err().to_string().len() < 600);
    for name in ["", "a b", "a+b", "a\n5"] {
        assert!(
            Policy::found(Founding::new(name, [0; 32]), of(&[1, 2, 3, 4]).unwrap()).is_err(),
            "{name:?}"
        );
    }
}

#[test]
fn a_restored_ledger_has_another_origin_and_the_same_tree() {
    let old = ledger(30_000);
    let restore = |changed: u64| {
        let mut importer = backup::Importer::new(MemEngine::new())?;
        for index in 0..30_000 {
            importer.push(&backup::record(
                index,
                entry(index + u64::from(index == changed)).as_bytes(),
            ))?;
        }
        importer.push(&backup::last_record(old.policy.clone(), old.growth(0, 0)?.0))?;
        importer.finish()
    };
    assert!(restore(7).err().unwrap().to_string().contains("not those that audit/"));
    let (engine, _, founding) = restore(u64::MAX).unwrap();
    let refused = Replica::new(NodeId(1), vec![key(1)], founded("audit", 4), engine.clone(), &[]);
    assert!(refused.err().unwrap().to_string().contains("does not continue"));
    let policy = Policy::found(founding, old.policy.epoch().roster.clone()).unwrap();
    assert_eq!(policy.to_string().parse(), Ok(policy.clone()));
    assert!(policy.origin() != old.policy.origin() && policy.had_origin(old.policy.origin()));

    // The other replicas fetch the blocks from the one that was restored.
    let mut new = World::new(policy.clone(), 4, 1);
    new.processes[0].turn = start(1, &policy, engine, &[]);
    new.perform(2, 0, append(0, ["new"]));
    new.pass(3_000);
    assert_eq!(new.events, [(2, Event::Done { token: 0, index: 30_000 })]);
    let (note, proof) = new.growth(2, 30_000).unwrap();
    assert!(policy.check_growth(&old.checkpoint(0).unwrap(), &note, &proof).is_ok());
}

#[test]
fn a_signed_entry_fits_one_writer_one_ledger_and_one_content() {
    let (policy, writer) = (founded("audit", 4), key(9));
    assert_eq!(writer.secret().parse(), Ok(writer.clone()));
    let signed = writers::sign(&writer, policy.origin(), "invoice-7", b"paid\n\n\xff").unwrap();
    let checked = writers::check(writer.public(), &policy, &signed);
    assert_eq!(checked, Ok(("invoice-7".into(), b"paid\n\n\xff"[..].into())));
    assert!(writers::check(key(8).public(), &policy, &signed).is_err());
    assert!(writers::check(writer.public(), &founded("other", 4), &signed).is_err());
    for at in 0..signed.len() {
        let mut changed = signed.to_vec();
        changed[at] ^= 4;
        assert!(writers::check(writer.public(), &policy, &changed.into()).is_err(), "byte {at}");
    }
}
