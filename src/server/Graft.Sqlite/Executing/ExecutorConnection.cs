namespace Graft.Sqlite;

/// <summary>
/// An executor's SQLite connection, with the accounts, settings and engine agreement that it has read. All of them may
/// include uncommitted executions, so nothing here is shared with the node.
/// </summary>
internal sealed class ExecutorConnection : IDisposable
{
    private const int KeptGrowthMax = 64 << 10;

    /// <summary>Opens the database.</summary>
    /// <param name="pages">The database's pages, which the caller must dispose after this object.</param>
    /// <param name="host">The state machine.</param>
    /// <param name="files">The executor's scratch files.</param>
    /// <param name="corruption">Checks the database after SQLite has reported corruption.</param>
    /// <exception cref="SqliteException">The database cannot be read.</exception>
    /// <exception cref="SqliteLibraryException">The host's engine isn't the agreed one.</exception>
    internal ExecutorConnection(WriterPages pages, ExecutorHost host, ExecutorFiles files, CorruptionCheck corruption)
    {
        Session = new WriterSession(pages.Open(), pages.Factory, replicatesEffects: true);
        try
        {
            var accounts = new AccountStore();
            accounts.Read(Session.Connection);
            EngineConfig = new ClusterEngineConfig(host.Engines) { Current = host.Engine };
            EngineConfig.Read(Session.Connection);
            Session.ThrowIfFileFailed();
            EngineConfig.EnsureCurrent();

            // A replay compares each execution with the log, so it can observe the writes that need no extension.
            if (host is { Observer: null, Extensions.Problem: { } problem })
            {
                throw new SqliteLibraryException(problem);
            }

            Session.Hooks.Observer = host.Observer;
            var loads = new UploadAssembler(Session, host.Files, () => files.Open(host.Engine))
            {
                Incoming = files.Replacement,
                Spool = host.Spool,
            };
            Batch = new BatchTransaction(
                Session,
                EngineConfig,
                accounts,
                loads,
                new EngineUpgrade(Session, host.Engine, host.Files, files.Open) { Incoming = files.Replacement },
                host.ExpensiveStatements,
                corruption
            );
        }
        catch
        {
            Session.Dispose();
            throw;
        }
    }

    internal WriterSession Session { get; }

    internal ClusterEngineConfig EngineConfig { get; }

    /// <summary>The transaction, which holds one command at a time.</summary>
    internal BatchTransaction Batch { get; }

    /// <summary>
    /// Whether a client has left state that the database doesn't contain. No later command may see that state, because
    /// a second execution of the command wouldn't.
    /// </summary>
    internal bool HasClientState => Session.Temporary.IsUsed || Session.Hooks.Settings.MayHaveChanged;

    /// <summary>Installs the hooks that capture row changes, if those are on. Call before the first command.</summary>
    internal void CaptureChanges(PageScratch scratch)
    {
        if (ChangeTable.ReadRetention(Session.Connection) is { } retention)
        {
            Session.Capture = new ChangeCapture(
                Session.Connection,
                Session.Rules,
                retention,
                scratch,
                Session.Names.Objects
            );
        }
    }

    /// <exception cref="RejectedException">The database is being dropped.</exception>
    internal void ThrowIfRetired()
    {
        if (Session.Limits.Size?.State is { IsRetired: true } state && !Planted.RetiredAcceptsWrites)
        {
            throw new RejectedException(RejectReason.NoSuchGroup, state.DroppedMessage);
        }
    }

    /// <summary>Runs a command, and leaves its transaction open.</summary>
    /// <returns>The result.</returns>
    internal byte[] Apply(ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        try
        {
            return Batch.Apply(command, Session.Rules.FollowsClock ? new AppliedAt(at.Index, at.Clock, at.Seed) : at);
        }
        catch (SqliteLibraryException missing)
        {
            // The current engine was verified at the start, so this is the engine that the command switches to.
            return SqlAnswerCodec.EncodeFailure(
                new SqlFailure(
                    SqlFailure.OfRequest,
                    ResultCode.Error,
                    SqlErrors.LeaderLacksEngine(missing.RequiredEngine)
                )
            );
        }
    }

    /// <summary>Frees what a large command has left behind.</summary>
    /// <param name="keepsPages">Whether the page cache stays even if memory is short.</param>
    internal void ReleaseMemory(bool keepsPages)
    {
        Session.Measure.ReleaseMemory();
        if (MemoryScope.Current is { Growth: > KeptGrowthMax, MustReleaseCaches: true })
        {
            Session.Cache.Clear();
        }

        if (!keepsPages && MemoryScope.Current is { MustReleaseCaches: true })
        {
            Session.Connection.ReleasePages();
        }
    }

    /// <summary>Closes the connection. An open transaction is rolled back, which may write to the pages.</summary>
    public void Dispose()
    {
        Batch.Dispose();
        Session.Dispose();
    }
}
