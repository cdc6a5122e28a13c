namespace Graft.Run.Files;

/// <summary>The kind of an entry in the page log. The values are persisted in logs.</summary>
internal enum PageCommandKind : byte
{
    /// <summary>An application is about to start. Further commands from earlier runs are ignored.</summary>
    BeginRun = 1,

    /// <summary>Some pages of a transaction. They take effect only when it commits.</summary>
    Part = 2,

    /// <summary>The last pages of a transaction. This command commits the transaction.</summary>
    Commit = 3,

    /// <summary>Discards the parts of a transaction that will never commit.</summary>
    Drop = 4,

    /// <summary>All processes of a run's application have exited. Further commands from the run are ignored.</summary>
    EndRun = 5,
}
