namespace Graft.Sqlite;

/// <summary>
/// Work that an <see cref="ActivityMonitor"/> lists and can stop. The members are called from any thread, but never
/// after <see cref="TrackedWork.End"/> has returned.
/// </summary>
internal interface IStoppableWork
{
    SqlActivityKind Kind { get; }

    /// <inheritdoc cref="SqlActivity.User"/>
    string User { get; }

    /// <inheritdoc cref="SqlActivity.Application"/>
    /// <exception cref="SqlFormatException">The request is malformed.</exception>
    string Application => "";

    /// <inheritdoc cref="SqlActivity.Sql"/>
    /// <exception cref="SqlFormatException">The request is malformed.</exception>
    string Sql { get; }

    /// <inheritdoc cref="SqlActivity.State"/>
    string State => "running";

    /// <summary>Whether other writes are waiting for this work's statements now.</summary>
    bool IsBlocking => false;

    /// <summary>How long the work may be blocking in total; zero for no limit.</summary>
    TimeSpan TimeLimit => TimeSpan.Zero;

    /// <summary>Makes the work fail promptly. Repeated until the work has ended.</summary>
    void Interrupt(SqlFailure reason);
}
