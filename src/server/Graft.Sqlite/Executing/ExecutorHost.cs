using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>The parts of a node's SQL state machine that an executor uses.</summary>
internal sealed class ExecutorHost
{
    /// <summary>The engines available to this node.</summary>
    internal required Engines Engines { get; init; }

    /// <summary>The engine that executes commands: the agreed one, if there is one.</summary>
    internal required Engine Engine { get; init; }

    /// <summary>The enabled extensions. A command that changes them ends the executor.</summary>
    internal ExtensionSet Extensions { get; init; } = ExtensionSet.None;

    /// <summary>
    /// The directory for scratch files. The executor never touches the current or the incoming state.
    /// </summary>
    internal required Generations Files { get; init; }

    /// <summary>Creates a new connection factory for files in that directory. The executor disposes it.</summary>
    internal required Func<Engine, ConnectionFactory> OpenFiles { get; init; }

    /// <summary>Receives the number of steps of each request.</summary>
    internal required ExpensiveStatementCache ExpensiveStatements { get; init; }

    /// <summary>
    /// Raises the alarm for a database whose structure is damaged although its pages match their hashes. Called on the
    /// executor's thread.
    /// </summary>
    internal required Action<string> ReportDamage { get; init; }

    /// <summary>Whether all work runs on the caller's thread, as in a simulation.</summary>
    internal required bool Inline { get; init; }

    internal required TimeProvider Time { get; init; }

    internal required ActivityMonitor Activity { get; init; }

    /// <summary>The settings of a new database.</summary>
    internal required ClusterSettings InitialSettings { get; init; }

    /// <summary>The disk's free space; null if it is not monitored.</summary>
    internal DiskSpace? Space { get; init; }

    /// <summary>Collects large uploaded databases. If null, their chunks are stored in the database.</summary>
    internal UploadSpool? Spool { get; init; }

    /// <summary>The commits that the handles in the leader's queue stand for.</summary>
    internal HeldCommits HeldCommits { get; init; } = new();

    /// <summary>The budget that executions are charged to; null if there is none.</summary>
    internal SqliteMemory? Memory { get; init; }

    /// <summary>The budget of a named database, which must keep little while idle; otherwise null.</summary>
    internal SharedPageBudget? SharedPages { get; init; }

    /// <summary>The limit for the idle connections of named databases; null for the default database.</summary>
    internal IdleConnections? Idle { get; init; }

    /// <summary>Pins the newest committed version of the database, from any thread. Null before the switch.</summary>
    internal Func<ExecutorPin>? Pin { get; init; }

    /// <summary>
    /// Opens a connection that reads the empty or old database that the switch copies, from any thread. Null after the
    /// switch.
    /// </summary>
    internal Func<SqliteConnection>? OpenSwitchSource { get; init; }

    /// <summary>
    /// Returns the settings that this node has last loaded, from any thread; null if that load failed.
    /// </summary>
    internal Func<SettingRows?> KnownSettings { get; init; } = static () => null;

    /// <summary>Observes the executor's connection, in a replay or a test.</summary>
    internal IWriterObserver? Observer { get; init; }
}
