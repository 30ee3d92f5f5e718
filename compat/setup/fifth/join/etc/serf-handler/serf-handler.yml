# Settings of serf-handler.
