"""What a feature must provide to be tested with every other. It knows only the stage, and none of the other features."""


class Refused(Exception):
    """A subcommand has failed with this message."""


class Feature:
    """The docstrings of set_up(), exercise() and check() become the feature's row on the generated page."""

    under_load = True  # whether the application keeps writing during exercise()

    def __init__(self, stage):
        self.stage = stage
        self.test = stage.test
        self.folder = stage.folder / self.name()
        self.folder.mkdir()

    @classmethod
    def name(cls):
        return cls.__name__.lower()

    def set_up(self):
        """Switches the feature on, in a running cluster that has data."""
        raise NotImplementedError

    def exercise(self):
        """Changes what the feature keeps, after all features are set up."""
        raise NotImplementedError

    def check(self):
        """Fails unless the feature keeps its promises. Called after the exercise of any feature, and after a crash."""
        raise NotImplementedError

    def node_flags(self, node):
        """For each start of a node, from set_up() on."""
        return []

    def tool_flags(self, subcommand):
        """For `coterie backup` and `coterie restore`, from set_up() on."""
        return []

    def keys_written(self):
        """Called after each batch of the application's writes, from set_up() on."""
