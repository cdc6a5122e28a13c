using Graft.Consensus;
using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>The committed state from which interactive transactions start. Use in a job of the writer.</summary>
/// <param name="files">Provides the engine and the extensions.</param>
/// <param name="store">The database's pages.</param>
/// <param name="forks">Creates forks of the last commit.</param>
internal sealed class TransactionSource(ConnectionFactory files, PageStore store, PageForkStore forks)
{
    /// <summary>The timestamp of the last applied entry.</summary>
    internal DateTimeOffset LastTime { get; set; }

    /// <summary>The log index of the last commit.</summary>
    internal LogIndex Applied => store.Applied;

    /// <summary>The rowids that open transactions have chosen.</summary>
    internal GeneratedIds Ids { get; } = new();

    /// <inheritdoc cref="WriterSession.SchemaNumber"/>
    internal long SchemaNumber { get; set; }

    /// <summary>Thread-safe.</summary>
    internal PageForkStore Forks => forks;

    /// <inheritdoc cref="PageStore.RetainedBytes"/>
    internal long RetainedBytes => store.RetainedBytes;

    /// <inheritdoc cref="PageForkStore.Take"/>
    internal PageFork TakeFork()
    {
        files.Extensions.ThrowIfIncomplete();
        return forks.Take();
    }
}
