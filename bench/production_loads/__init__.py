"""The loads of `bench/run production`. Each keeps a model of its data, and checks the replies and the final state against it."""
