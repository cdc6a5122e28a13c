namespace Graft.Run.Files;

/// <summary>The outcome of a command. The values appear in encoded results.</summary>
internal enum PageVerdict : byte
{
    Done = 0,

    /// <summary>The command's run has ended or been superseded, so the command had no effect.</summary>
    RunIsOver = 1,

    /// <summary>
    /// The command is invalid and changed no database. Earlier parts of its transaction may have been discarded.
    /// </summary>
    Refused = 2,

    /// <summary>An operation of a batch is invalid. The operations before it were applied.</summary>
    OperationRefused = 3,
}
