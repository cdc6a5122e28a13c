using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// Applies the commands that replace the database's file or its engine: loads, <c>VACUUM</c> and engine changes. Holds
/// their outcome, which the owner of the batch acts on at commit.
/// </summary>
/// <remarks>Each command's method returns the reason for rejecting the command, or null if it was applied.</remarks>
internal sealed class ReplacementCommands(
    WriterSession session,
    BatchEntries entries,
    ClusterEngineConfig engineConfig,
    UploadAssembler loads,
    EngineUpgrade upgrade
)
{
    private bool _hasVacuumed;

    /// <summary>
    /// Whether a loaded database, or a copy for another engine, is ready to replace the current database at commit.
    /// </summary>
    internal bool HasIncoming { get; private set; }

    /// <summary>
    /// The engine that takes over at commit, if the engine changes. Unless <see cref="HasIncoming"/> is set, the new
    /// engine continues with the same file.
    /// </summary>
    internal Engine? Successor { get; private set; }

    /// <summary>
    /// The file that <c>VACUUM</c> creates instead of changing the database; null to vacuum in place.
    /// </summary>
    internal string? VacuumTarget { get; set; }

    /// <summary>Returns whether a <c>VACUUM</c> has run since the last call, and clears the flag.</summary>
    internal bool TakeVacuumed()
    {
        (bool was, _hasVacuumed) = (_hasVacuumed, false);
        return was;
    }

    // Each upload command is the only entry in its batch, so it is never replayed after another entry's rollback.
    internal string? Load(SqlCommandKind kind, ReadOnlyMemory<byte> body, in AppliedAt at)
    {
        string? error = null;
        switch (kind)
        {
            case SqlCommandKind.LoadBegin:
                Upload upload = Upload.ReadBegin(body);
                entries.Open();
                loads.Begin(upload, at);
                break;
            case SqlCommandKind.LoadPiece:
                (ReadOnlyMemory<byte> hash, long offset, ReadOnlyMemory<byte> bytes) = Upload.ReadPiece(body);
                entries.Open();
                error = loads.Add(hash, offset, bytes, at);
                break;
            default:
                ReadOnlyMemory<byte> name = Upload.ReadEnd(body);
                entries.Open();
                error = loads.End(name, at);
                HasIncoming = error is null;
                if (HasIncoming)
                {
                    entries.Announce(at);
                    session.Hooks.Observer?.Loaded();
                }

                break;
        }

        return error;
    }

    internal string? Vacuum(in AppliedAt at)
    {
        if (entries.IsOpen)
        {
            throw new InvalidOperationException(
                "A VACUUM command must be the only entry in its batch, but the batch's transaction is already open."
            );
        }

        session.ThrowIfFileFailed();
        session.Vfs.SetTime(at.Time);
        entries.Announce(at);
        session.Hooks.BeginEntry(at.Seed);
        session.Hooks.Authorizer.IsVacuuming = true;
        try
        {
            session.Connection.Execute(
                VacuumTarget is { } path
                    ? $"VACUUM INTO '{path.Replace("'", "''", StringComparison.Ordinal)}'"
                    : "VACUUM"
            );
            _hasVacuumed = true;
            session.Hooks.Observer?.Vacuumed();
            session.ThrowIfFileFailed();

            // A cached statement would detect the schema change, but take more steps than a freshly prepared one.
            session.ReloadSchema();
            return null;
        }
        catch (SqliteException failed) when (ErrorClass.IsResult(failed.Code, session.Vfs.SawFailure))
        {
            return SqliteMessages.WithoutVacuumSchema(failed.Message);
        }
        finally
        {
            session.Hooks.Authorizer.IsVacuuming = false;
        }
    }

    internal string? Agree(ReadOnlyMemory<byte> body)
    {
        Fingerprint proposed = SqlCommandCodec.ReadFingerprint(body);
        entries.Open();
        if (engineConfig.Propose(session, proposed) is { } error)
        {
            return error;
        }

        // A node that joins with an empty disk starts with the locally configured engine. The cluster may have been
        // bootstrapped with older rules, or without foreign keys.
        Successor = engineConfig.OtherSettings();
        if (Successor is null)
        {
            engineConfig.EnsureCurrent();
        }

        return null;
    }

    internal string? Offer(ReadOnlyMemory<byte> body)
    {
        Fingerprint offered = SqlCommandCodec.ReadOffer(body, out NodeId node);
        entries.Open();
        engineConfig.Offer(session, node, offered);
        return null;
    }

    internal string? Renew(ReadOnlyMemory<byte> body)
    {
        Fingerprint next = SqlCommandCodec.ReadRenewal(body, out string inForce);
        string? error = engineConfig.WhyNot(inForce, next, session.Errors);
        if (error is not null)
        {
            return error;
        }

        Engine successor = engineConfig.Successor(next);
        if (session.Capture is not null && PreUpdateApi.WhyUnsupported(successor.Library) is { } unsupported)
        {
            error = $"{unsupported}; turn row changes off first";
        }
        else if (successor.OnlyHasNewerRulesThan(engineConfig.Current))
        {
            error = SwitchEngine(successor, next);
        }
        else
        {
            error = upgrade.Prepare(successor, next);
            (HasIncoming, Successor) = error is null ? (true, successor) : (false, null);
        }

        if (error is not null)
        {
            engineConfig.RecordRefusal(error);
        }

        return error;
    }

    private string? SwitchEngine(Engine successor, Fingerprint next)
    {
        entries.Open();
        session.Entry.Begin();
        string? error = StaleIndexes.Rebuild(session.Connection, session.Rules, successor.Rules);
        if (error is null)
        {
            session.Entry.Release();
            ExtensionChange.Upgrade(session.Connection, successor.Rules);
            ClusterEngineConfig.Write(session.Connection, next);
            Successor = successor;
        }
        else
        {
            session.Entry.Undo();
        }

        return error;
    }
}
