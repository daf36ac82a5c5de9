"""The default seeds accept each good solution, and refuse it once a mistake is put in."""
import unittest

from judging import EXERCISES, Case, solution
from mistakes import MISTAKES

NAMES = [folder.name[3:] for folder in sorted(EXERCISES.glob("??-*"))]


class Mistakes(Case):
    def first_refusal(self, mistake, seeds):
        command = self.python(mistake.program())
        runs = (self.judge(mistake.exercise, command, f"--seed {seed}")["runs"][0] for seed in seeds)
        return next((run for run in runs if run["verdict"] == "refused"), None)

    def test_every_exercise_has_several_mistakes(self):
        for name in NAMES:
            self.assertGreaterEqual(sum(mistake.exercise == name for mistake in MISTAKES), 2, name)

    def test_the_default_seeds_tell_good_solutions_from_wrong_ones(self):
        for name in NAMES:
            report = self.judge(name, self.python(solution(name, "good")), "")
            with self.subTest(name):
                self.assert_accepted(report)
            for mistake in (one for one in MISTAKES if one.exercise == name):
                with self.subTest(name, mistake=mistake.name):
                    run = self.first_refusal(mistake, [run["seed"] for run in report["runs"]])
                    self.assertIsNotNone(run, "every default seed accepts it")
                    self.assertRegex(run["rule"], mistake.rule, run["why"])

    def test_only_an_accepted_program_is_advised_to_try_more_seeds(self):
        for kind, code in ("good", 0), ("naive", 1):
            shown = self.shell(f"coterie exercise echo --seed 1 --run '{self.python(solution('echo', kind))}'", code).stdout
            self.assertEqual("try --seeds 100\n" in shown, kind == "good", shown)


if __name__ == "__main__":
    unittest.main()
