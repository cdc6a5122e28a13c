namespace Graft.Storage;

/// <summary>The result of verifying a whole log.</summary>
internal enum LogState
{
    /// <summary>The log is intact.</summary>
    Sound,

    /// <summary>The last batch was torn by a crash. It was never acknowledged, and the next start drops it.</summary>
    Torn,

    /// <summary>Data that may have been acknowledged is missing or corrupt.</summary>
    /// <remarks>
    /// Back up the directory first. If the other nodes form a majority without this one, start the node, and it will
    /// get the lost entries from the leader. Otherwise keep the directories of all nodes, and use
    /// <see cref="LogTools.Export"/> to see which entries each still has.
    /// </remarks>
    Damaged,
}
