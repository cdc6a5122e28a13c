using Graft.Network;

namespace Graft.Sqlite;

/// <summary>A query of a <see cref="QueryBatch"/>. If passed on, it takes its remaining steps elsewhere.</summary>
internal interface IBatchedQuery : ILongWork
{
    /// <summary>Runs the query on this thread, unless it must wait for a reader. May take any time.</summary>
    void Run();

    /// <summary>Resumes the caller once the query has ended. Never blocks.</summary>
    void Complete();
}
