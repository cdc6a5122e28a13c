namespace Graft.Sqlite;

/// <content>Support for a server that authenticates clients against the replicated accounts.</content>
public sealed partial class SqliteStateMachine
{
    /// <summary>
    /// Whether the database was created empty on this node and has not caught up with the cluster since, so that
    /// <see cref="Accounts"/> may be arbitrarily old. The flag survives restarts. Thread-safe.
    /// </summary>
    internal bool IsRebuilding => _services.FilesIfOpen?.IsRebuilding ?? false;

    /// <summary>Records that the database has caught up with the cluster. Thread-safe.</summary>
    internal void EndRebuild() => _services.FilesIfOpen?.EndRebuild();

    /// <summary>Adds the sender to a command if the active rule set supports senders. Thread-safe.</summary>
    /// <remarks>
    /// Rule sets are never downgraded, so the rule set at the command's log position supports senders too.
    /// </remarks>
    internal ReadOnlyMemory<byte> WithSender(ReadOnlyMemory<byte> command, CommandSender? sender) =>
        sender is not null && (Replication == ReplicationMode.Effects || AuthorizesSenders)
            ? sender.Wrap(command.Span)
            : command;

    private bool AuthorizesSenders =>
        EngineConfig.InForce is { } agreed
        && EngineConfig.Current is var engine
        && engine.Rules.AuthorizesSenders
        && engine.Fingerprint.Value == agreed.Value;
}
