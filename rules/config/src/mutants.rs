//! Known bugs of configuration stores, to test that the laws in `tests/` find them. The last word of each entry is the law that it breaks.

quorate_base::mutants! {
    CONFIG_850_LOST_UPDATE = 850, "lost updates", "model",
        "Two concurrent changes both commit, and the second one overwrites the version of the first.";
    CONFIG_851_NUMBERS_RESTART = 851, "the ABA problem", "model",
        "An app that is created again repeats the version numbers of the deleted one.";
    CONFIG_852_ZERO_MEANS_ANY = 852, "zero as no condition", "model",
        "The expected version 0 is accepted although the app exists.";
    CONFIG_853_ROLLBACK_KEEPS_NEW_KEYS = 853, "partial roll-backs", "model",
        "A roll-back restores the old values and keeps the keys that were added since.";
    CONFIG_854_ROLLBACK_NOT_VALIDATED = 854, "paths around validation", "model",
        "A roll-back restores values that the present schema forbids.";
    CONFIG_855_NEW_SCHEMA_NOT_APPLIED = 855, "paths around validation", "model",
        "A new schema is accepted although the present values break it.";
    CONFIG_856_STAGED_NOT_VALIDATED = 856, "paths around validation", "model",
        "The audience of a release gets values that break the schema.";
    CONFIG_857_WIDENING_RESHUFFLES = 857, "unstable percentages", "audience",
        "A larger percentage draws the instances again, so some of them lose the staged values.";
    CONFIG_858_DIFF_SHOWS_OLD_SECRET = 858, "secrets in diffs", "model",
        "A diff masks the new value of a secret and shows the old one.";
    CONFIG_859_SECRET_IS_FORGOTTEN = 859, "secrets in lists", "model",
        "A secret becomes visible when its key is set again without the mark.";
    CONFIG_860_ERROR_QUOTES_SECRET = 860, "secrets in errors", "model",
        "The error of the validator quotes the value of a secret.";
    CONFIG_861_DOTS_IN_PATHS = 861, "path traversal", "paths",
        "A key such as a/../../b is accepted, and its file is outside of the directory.";
    CONFIG_862_HISTORY_GROWS = 862, "unbounded histories", "history",
        "The records of versions that left the history are never deleted.";
    CONFIG_863_IMPORT_KEEPS_CARRIAGE_RETURNS = 863, "files from Windows", "import",
        "A value of several lines keeps the carriage returns of its file.";
    CONFIG_864_HASH_CUTS_VALUES = 864, "comments in .env files", "import",
        "An unquoted value ends at its first #, even in the middle of a word.";
    CONFIG_886_ANY_JSON_NUMBER_IS_AN_INTEGER = 886, "integers in JSON Schema", "integers",
        "A schema accepts 8e3 as an integer, which the program cannot parse.";
    CONFIG_1020_CONDITIONS_SEE_ONLY_TEXT = 1020, "conditions on keys without a type", "conditions",
        "A condition compares the text true with the boolean true, and so never holds.";
    CONFIG_1021_MASK_IS_STORED = 1021, "lists that are imported again", "masks",
        "The mask of a secret replaces its value.";
}
