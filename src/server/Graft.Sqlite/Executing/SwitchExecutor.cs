namespace Graft.Sqlite;

/// <summary>
/// Executes the switch from statement replication: the leader's database becomes the first file of effects replication
/// on every node.
/// </summary>
/// <remarks>
/// Any effects entry would switch the cluster, even one with an error result. So every failure is a rejection, which
/// isn't logged. The reason is <see cref="RejectReason.Malformed"/> only if no leader would accept the command, because
/// a node that asked for a new database with effects then settles for statements.
/// </remarks>
internal sealed class SwitchExecutor(ExecutorHost host, int partBytesMax) : SqlExecutor(host, partBytesMax)
{
    private bool _isUsed;

    // The state was committed when this executor was opened. Entries applied since then may still be uncommitted, and
    // would be missing from a second copy.
    protected override void Prepare(ReadOnlyMemory<byte> command)
    {
        if (_isUsed)
        {
            throw new RejectedException(
                RejectReason.Overloaded,
                "Another switch to effects replication has just failed. Repeat the command."
            );
        }

        _isUsed = true;
    }

    protected override Execution Run(ExecutionId id, ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        using (SqliteConnection source = Host.OpenSwitchSource!())
        {
            source.Execute("BEGIN");
            Copy(source, agreed: Check(source, command));
        }

        InjectFault?.Invoke();
        return ReplaceWithFile(ReplacementCause.Switch, SqlAnswerCodec.EncodeDone());
    }

    protected override Execution Fail(ExecutionId id, ReadOnlyMemory<byte> command, SqlFailure failure) =>
        throw Reject(failure);

    protected override RejectedException Reject(SqlFailure failure) =>
        Rejection(failure.Message, RejectReason.ApplyHalted);

    protected override void Discard() { }

    protected override void Close() { }

    private static RejectedException Rejection(string reason, RejectReason kind = RejectReason.Malformed) =>
        new(kind, $"Can't switch to effects replication: {reason}.");

    private static Fingerprint Read(ReadOnlyMemory<byte> command, AccountList accounts, out bool onlyIfNew)
    {
        try
        {
            if (
                CommandSender.IsPresent(command.Span)
                && CommandSender.Read(command, out command).Authorize(accounts, command.Span) is { } error
            )
            {
                throw Rejection(error, RejectReason.Unauthorized);
            }

            return SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body) == SqlCommandKind.Switch
                ? SqlCommandCodec.ReadSwitch(body, out onlyIfNew)
                : throw Rejection("the command isn't a switch");
        }
        catch (SqlFormatException exception)
        {
            throw Rejection(exception.Message.TrimEnd('.'));
        }
    }

    // Returns the engine that the switch also agrees on; null if the cluster already has one.
    private Fingerprint? Check(SqliteConnection source, ReadOnlyMemory<byte> command)
    {
        var accounts = new AccountStore();
        accounts.Read(source);
        Fingerprint proposed = Read(command, accounts.Current, out bool onlyIfNew);
        var config = new ClusterEngineConfig(Host.Engines) { Current = Host.Engine };
        config.Read(source);
        config.EnsureCurrent();
        bool isNew = config.InForce is null;
        if (onlyIfNew && !isNew)
        {
            throw Rejection(
                "the cluster already replicates statements, and only an administrator's command switches it"
            );
        }

        Engine engine = (isNew ? Host.Engines.Find(proposed.Value) : Host.Engine)
            ?? throw Rejection($"the leader doesn't have {proposed.Description}", RejectReason.ApplyHalted);
        if (!engine.Rules.AllowsEffects)
        {
            throw Rejection(
                $"the cluster uses {RuleSetLabel.Of(engine.Rules.Number)}. Upgrade all members to this release first"
            );
        }

        return isNew ? proposed : null;
    }

    private void Copy(SqliteConnection source, Fingerprint? agreed)
    {
        Files.Replacement.Clear();
        using ConnectionFactory factory = Files.Open(Host.Engine);
        using (SqliteConnection copy = factory.OpenSuccessor(Files.Replacement.Path))
        {
            DatabaseCopy.Copy(source, copy, CancellationToken.None);

            // The node's rows move into the page store's commit records. They include results, so overwrite them.
            copy.Execute(
                "PRAGMA journal_mode=DELETE; PRAGMA foreign_keys=OFF; PRAGMA secure_delete=ON; DELETE FROM _graft_row"
            );
            if (agreed is not null)
            {
                ClusterEngineConfig.Write(copy, agreed);
                if (Host.Engines.Find(agreed.Value)!.Rules is { HasClusterSettings: true } rules)
                {
                    ClusterSettings initial = Host.InitialSettings.ForRuleSet(rules.Number);
                    copy.Execute(
                        "INSERT INTO _graft_setting(name, value) "
                            + $"VALUES('{ClusterSettings.RowName}', '{initial.ToText()}')"
                    );
                }
            }
        }

        // This node's file has no page hashes, and its damage would reach every member.
        using SqliteConnection check = factory.OpenSuccessor(Files.Replacement.Path);
        string? damage = StoredDataCheck.Verdict(check);
        if (factory.SawFailure)
        {
            throw new SqliteException(ResultCode.InputOutput, "I/O error while copying the database for the switch.");
        }

        if (damage is not null)
        {
            throw Rejection(
                $"the leader's database is corrupt ({damage}). Transfer the leadership to another node, and repeat "
                    + "the command",
                RejectReason.ApplyHalted
            );
        }
    }
}
