//! cargo chooses the features of dependencies by the packages that it is asked for. So the tests of one package would
//! build many dependencies a second time. `scripts/test` asks for this package as well, and so always gets the same ones.
