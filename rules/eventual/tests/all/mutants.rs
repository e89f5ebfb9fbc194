//! Each known bug breaks the law that its entry names.

use crate::laws;

quorate_base::test_mutants_by_laws!(quorate_eventual::mutants::ALL, laws::LAWS, laws::SEEDS);
