//! The documents show the programs of `examples`.

use std::path::Path;

#[test]
fn the_documents_have_the_examples_that_compile() {
    for (document, example) in [
        ("docs/build/rust-client.md", include_str!("../../examples/greeting.rs")),
        ("docs/build/rust-client.md", include_str!("../../examples/orders.rs")),
        ("docs/build/rust-client.md", include_str!("../../examples/carts.rs")),
    ] {
        let (_, program) = example.split_once("\n\n").expect("a comment, then the program");
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(document);
        let text = std::fs::read_to_string(path).expect(document);
        let block = format!("```rust\n{program}```\n");
        assert!(text.contains(&block), "{document}: copy the example again");
    }
}
