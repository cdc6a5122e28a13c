namespace Graft.Sqlite;

/// <summary>The progress of a request that needs memory. <see cref="HeapLimit"/> refuses early stages first.</summary>
internal enum RequestStage
{
    /// <summary>The body is incomplete. It leaves room for later stages, whose completion frees memory.</summary>
    Arriving,

    /// <summary>The request is complete, but has had no effect, so its client can simply retry it.</summary>
    Starting,

    /// <summary>The request is being executed, or its response is being written.</summary>
    Running,
}
