using System.Security.Cryptography;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// The API of a replicated SQLite database, for an application that embeds a node. This class is thread-safe and can be
/// used on any node.
/// </summary>
public sealed partial class SqliteDatabase
{
    // The assumed rate at which a node assembles and checks a database after the last chunk, while other disk I/O
    // continues.
    private const long EndBytesPerSecond = 1024 * 1024;
    private static readonly TimeSpan EndTimeout = TimeSpan.FromMinutes(1);

    private const int LoadAttempts = 3;

    private static readonly TimeSpan ProposalPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan OfferInterval = TimeSpan.FromSeconds(1);

    // An unchanged engine proposal is repeated after one hour. A rejected proposal may succeed later, but each attempt
    // may copy the database. Also, a halted node never sees that its proposal was accepted.
    private const int PausesUntilRepeated = 3600;

    // How long a query may wait for a reader, since all readers may be busy with long queries.
    private static readonly TimeSpan ReaderTimeout = TimeSpan.FromSeconds(10);

    // Used to derive a script's timeout. This is a tenth of the rate of an otherwise idle node.
    private const long RunStepsPerSecond = 250_000;

    /// <summary>Creates the API for a group's database.</summary>
    /// <param name="group">The Raft group that replicates the database.</param>
    /// <param name="machine">The group's state machine on this node.</param>
    public SqliteDatabase(GraftGroup group, SqliteStateMachine machine)
    {
        ArgumentNullException.ThrowIfNull(group);
        ArgumentNullException.ThrowIfNull(machine);
        (Group, Machine) = (group, machine.MaintainChangesIn(group));
        _converter = machine.StartConversion(group);
        _numbered = new NumberedWrites(group, machine.Time)
        {
            MayStillRun = () => group.Leader is not null && machine.HasWriteTimeLimit,
        };
        machine.Remote.CreateDatabase = cancellation => AgreeBeforeAsync(default, cancellation);
    }

    /// <summary>Gets the Raft group that replicates the database.</summary>
    public GraftGroup Group { get; }

    /// <summary>Gets the group's state machine on this node.</summary>
    public SqliteStateMachine Machine { get; }

    /// <summary>
    /// Gets the maximum size of a replicated request, in bytes of <see cref="SqlWire.Encode(SqlRequest)"/>. Larger
    /// requests are rejected.
    /// </summary>
    public int RequestBytesMax => Machine.TakesParts ? SqlParts.CommandBytesMax : Group.CommandBytesMax;

    /// <summary>
    /// Replicates and executes statements. In a new cluster, this first makes the cluster agree on an engine.
    /// </summary>
    /// <param name="request">The statements to execute.</param>
    /// <param name="options">The deadline and session.</param>
    /// <param name="cancellation">Cancels the wait. The request may still take effect.</param>
    /// <exception cref="RejectedException">The request was rejected and will not take effect.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The request may or may not take effect. Use <see cref="GraftGroup.ResolveAsync"/> to find out.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The wait was canceled, and the request's outcome is unknown.
    /// </exception>
    public ValueTask<SqlWritten> ExecuteAsync(
        SqlRequest request,
        WriteOptions options = default,
        CancellationToken cancellation = default
    ) =>
        options is { Session: 0, IsLocalOnly: false } && TemporaryRequests.Matches(request)
            ? ExecuteTemporaryAsync(request, options, cancellation)
            : ReplicateAsync(request, options, cancellation);

    // A separate method, so that other writes don't allocate a closure.
    private ValueTask<SqlWritten> ExecuteTemporaryAsync(
        SqlRequest request,
        WriteOptions options,
        CancellationToken cancellation
    ) =>
        TemporaryRequests.RunAsync(
            this,
            request,
            options.Timeout,
            left => ReplicateAsync(request, options with { Timeout = left }, cancellation),
            cancellation
        );

    private async ValueTask<SqlWritten> ReplicateAsync(
        SqlRequest request,
        WriteOptions options,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        await AgreeBeforeAsync(options.Timeout, cancellation);

        // The retry of a request that an older node has accepted only fetches the first result, so no check applies.
        if (
            Machine.Conversion.BlocksConnections
            && (request.Connection is not null || (request.ExpectsRowCounts && !Machine.ExpectsRowCounts))
            && !await Group.Sessions.IsSettledAsync(options, cancellation)
        )
        {
            string action = request.Connection is null ? "check row counts" : SqliteStateMachine.WriteOnConnection;
            await RequireConnectionsAsync(action, options.Timeout, cancellation);
        }

        byte[] command = SqlWire.Encode(request);
        byte[]? atomic = Machine.MakeTransactionAtomic(command, out bool isUnsafe);
        command = atomic ?? command;
        command = Machine.RemoveItemsWithSurplus(command) ?? command;
        if (isUnsafe && !await Group.Sessions.IsSettledAsync(options, cancellation))
        {
            throw new RejectedException(RejectReason.Malformed, TransactionPrecheck.NotAlone);
        }

        WriteResult result = await SubmitAsync(command, request.Sender, options, cancellation);
        SqlAnswer answer = SqlWire.DecodeAnswer(ResultFor(request.User, result));
        return new SqlWritten(atomic is null ? answer : TransactionPrecheck.MarkRollback(answer), result.Index);
    }

    /// <summary>
    /// Replaces the whole database through the log. The new database is validated first, and either all nodes install
    /// it or none does.
    /// </summary>
    /// <remarks>
    /// Writes made during the upload are lost with the replaced database. On failure the database is unchanged, and any
    /// uploaded chunks are discarded by the next load. Rows keep their rowids.
    /// </remarks>
    /// <param name="source">
    /// A SQLite database file, optionally compressed with gzip, positioned at the start. The stream is read twice and
    /// must be seekable.
    /// </param>
    /// <param name="lifetime">The time limit for the whole upload. At most one week.</param>
    /// <param name="progress">Receives the number of bytes sent so far.</param>
    /// <param name="cancellation">Cancels the upload between chunks.</param>
    /// <returns>
    /// The result. If the database was rejected, <see cref="SqlAnswer.Refusal"/> gives the reason. If the cluster's
    /// accounts and settings were unreadable and have been reset, the result has one row with the column
    /// <c>warning</c>.
    /// </returns>
    /// <exception cref="ArgumentException">The stream is not seekable or is empty.</exception>
    /// <exception cref="RejectedException">
    /// A chunk was not accepted, or this node has too little disk space to convert the database. Nothing was replaced.
    /// </exception>
    /// <exception cref="QueryFailedException">
    /// This node could not convert the database. Nothing was replaced.
    /// </exception>
    /// <exception cref="UnknownOutcomeException">
    /// The database may or may not have been replaced. Check whether the new data is present.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The upload was canceled. Nothing is replaced unless the final command had already been sent.
    /// </exception>
    public ValueTask<SqlWritten> LoadAsync(
        Stream source,
        TimeSpan lifetime,
        IProgress<long>? progress = null,
        CancellationToken cancellation = default
    ) => LoadForAsync(sender: null, source, lifetime, options: default, progress, cancellation);

    /// <summary>Runs <see cref="LoadAsync"/> for a client, who is authorized at each entry of the load.</summary>
    internal async ValueTask<SqlWritten> LoadForAsync(
        CommandSender? sender,
        Stream source,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long>? progress,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        ThrowIfUnreadable(source);

        // Before the conversion, whose output can differ between attempts.
        options = await WithDigestAsync(options, source, cancellation);
        await CatchUpWithExtensionsAsync(cancellation);
        List<string> warnings = [];
        (Stream? converted, string? refusal) = await Machine.ConvertAsync(source, warnings, cancellation);
        if (refusal is not null)
        {
            var failure = new SqlFailure(SqlFailure.OfRequest, ResultCode.Error, refusal);
            return new SqlWritten(new SqlAnswer([], 0, failure), default);
        }

        await using Stream? own = converted;
        Stream sent = converted ?? source;
        TimeSpan timeout = EndTimeout + TimeSpan.FromSeconds(sent.Length / EndBytesPerSecond);
        WriteOptions last = options with { Timeout = timeout };
        Scaled? scaled = progress is null ? null : new Scaled(progress, source.Length, sent.Length);
        if (converted is not null && source is UploadFile buffer)
        {
            // The converted copy takes over the buffer's disk space.
            await buffer.DisposeAsync();
        }

        bool canResend = true;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                SqlWritten written = await SendAsync(
                    sender,
                    sent,
                    lifetime,
                    static hash => Upload.EncodeEnd(hash),
                    last,
                    scaled,
                    cancellation,
                    BeforeEndAsync
                );
                return written with { Warning = warnings.Count > 0 ? string.Join('\n', warnings) : null };
            }
            catch (RejectedException aborted)
                when (aborted.Reason == RejectReason.TimedOut
                    && attempt < LoadAttempts
                    && canResend
                    && Machine.IsSpooled(sent.Length)
                )
            {
                // A new leader lacks the earlier chunks.
                sent.Position = 0;
            }
        }

        // The last command writes the database to the log and to a new file. Keeping this node's temporary copy for
        // another attempt must not make the load need more space than the database and its snapshots will.
        async ValueTask BeforeEndAsync()
        {
            if (sent is UploadFile or ConvertedDatabase && Machine.Space?.IsShortOf(3 * sent.Length) == true)
            {
                canResend = false;
                await sent.DisposeAsync();
            }
        }
    }

    /// <summary>
    /// Runs an SQL script that may be larger than a request. The script is applied atomically, as one log entry.
    /// </summary>
    /// <remarks>
    /// No node applies anything else while the script runs. The response has one result: the first error, or else the
    /// result of the last statement.
    /// </remarks>
    /// <param name="sql">
    /// The script in UTF-8, positioned at the start. The stream is read twice and must be seekable. Each statement may
    /// be up to 64 MiB (1 MiB under SQL rule set 1).
    /// </param>
    /// <param name="stepBudget">The step budget, as in <see cref="SqlRequest.StepBudget"/>.</param>
    /// <param name="lifetime">The time limit for the whole upload. At most one week.</param>
    /// <param name="options">The session. The timeout for running the script is derived from the step budget.</param>
    /// <param name="progress">Receives the number of bytes sent so far.</param>
    /// <param name="cancellation">Cancels the upload between chunks.</param>
    /// <exception cref="ArgumentException">The stream is not seekable or is empty.</exception>
    /// <exception cref="RejectedException">A chunk was not accepted. The script does not run.</exception>
    /// <exception cref="UnknownOutcomeException">
    /// The script may or may not take effect. Use <see cref="GraftGroup.ResolveAsync"/> to find out.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The upload was canceled. The script does not run unless the final command had already been sent.
    /// </exception>
    public ValueTask<SqlWritten> RunAsync(
        Stream sql,
        long stepBudget,
        TimeSpan lifetime,
        WriteOptions options = default,
        IProgress<long>? progress = null,
        CancellationToken cancellation = default
    ) => RunForAsync(sender: null, sql, stepBudget, lifetime, options, progress, cancellation);

    /// <summary>Runs <see cref="RunAsync"/> for a client, who is authorized at each entry of the upload.</summary>
    internal ValueTask<SqlWritten> RunForAsync(
        CommandSender? sender,
        Stream sql,
        long stepBudget,
        TimeSpan lifetime,
        WriteOptions options,
        IProgress<long>? progress,
        CancellationToken cancellation
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(stepBudget, SqlFormat.StepsPerUnit);
        WriteOptions last = options with
        {
            Timeout =
                EndTimeout + TimeSpan.FromSeconds(stepBudget / RunStepsPerSecond) + WriteAllowance.TimeOf(stepBudget),
        };
        return SendAsync(
            sender,
            sql,
            lifetime,
            hash =>
                Upload.EncodeRun(
                    hash,
                    Machine.HasWriteTimeLimit ? stepBudget : Math.Min(stepBudget, SqlRequest.StepBudgetMax)
                ),
            last,
            progress,
            cancellation
        );
    }

    /// <summary>Runs read-only statements on this node, once its state satisfies the requested consistency.</summary>
    /// <param name="query">The statements to run.</param>
    /// <param name="consistency">The read consistency. The default is linearizable.</param>
    /// <param name="timeout">
    /// How long to wait for that consistency. Zero means the node's default. <see cref="SqlQuery.TimeMax"/> limits the
    /// query's own running time.
    /// </param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <exception cref="ReadFailedException">
    /// The requested consistency was not reached in time, or this node has no database.
    /// </exception>
    /// <exception cref="QueryFailedException">The database could not be read.</exception>
    /// <exception cref="RejectedException">
    /// The node has stopped, or the limit on waiting reads has been reached.
    /// </exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    public ValueTask<SqlRead> QueryAsync(
        SqlQuery query,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(query);
        return QueryWithinAsync(query, () => query.AnswerBytesMax, consistency, timeout, cancellation);
    }

    /// <summary>
    /// Like <see cref="QueryAsync"/>, for an application that manages a memory budget. The result size limit is
    /// requested only once the state is fresh, so no memory has to be reserved while this node waits for a quorum.
    /// </summary>
    /// <param name="query">The statements to run.</param>
    /// <param name="answerBytesMax">
    /// Returns the limit to use instead of <see cref="SqlQuery.AnswerBytesMax"/>. The callback runs at most once, while
    /// no command is being applied, and must be fast. It may still run after this method has failed.
    /// </param>
    /// <param name="consistency">The read consistency. The default is linearizable.</param>
    /// <param name="timeout">How long to wait for that consistency. Zero means the node's default.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <inheritdoc cref="QueryAsync" path="/exception"/>
    public async ValueTask<SqlRead> QueryWithinAsync(
        SqlQuery query,
        Func<int> answerBytesMax,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ReaderQuery readerQuery = SqlQueryCodec.ForReader(query);
        TimeSpan longest = query.TimeMax < SqlQuery.TimeCeiling ? query.TimeMax : SqlQuery.TimeCeiling;
        var context = new QueryContext();
        SqlAnswer? answer = null;
        QueryResult fresh = await Group.AskAsync(AskAsync, longest + ReaderTimeout, consistency, timeout, cancellation);
        return new SqlRead(answer!, LogIndex.Max(fresh.Applied, context.Applied));

        async ValueTask AskAsync(CancellationToken token)
        {
            SqlQueryHead head = readerQuery.Head with { AnswerBytesMax = answerBytesMax() };
            answer = await Machine.QueryLocalAsync(readerQuery with { Head = head }, context, token);
        }
    }

    /// <summary>Returns the parameters and result columns of a statement without running it.</summary>
    /// <param name="statement">
    /// The statement to describe. Only the first statement in the SQL text is used, and parameter values are ignored.
    /// </param>
    /// <param name="user">The account whose permissions apply; null to allow reading everything.</param>
    /// <param name="asker">The requesting user and address, as in <see cref="SqlQuery.Asker"/>.</param>
    /// <param name="timeout">
    /// How long to wait for this node to have the latest schema. Zero means the node's default.
    /// </param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <inheritdoc cref="QueryAsync" path="/exception"/>
    public async ValueTask<SqlDescription> DescribeAsync(
        SqlStatement statement,
        string? user = null,
        (string User, string Address)? asker = null,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(statement);
        byte[] sql = Encoding.UTF8.GetBytes(statement.Sql);
        QueryPrincipal principal = asker is var (name, address)
            ? new QueryPrincipal(name, address)
            : QueryPrincipal.Own;
        SqlDescription? description = null;
        await Group.AskAsync(
            async token => description = await Machine.DescribeAsync(sql, principal, user, token),
            ReaderTimeout,
            ReadConsistency.Linearizable,
            timeout,
            cancellation
        );
        return description!;
    }

    /// <summary>
    /// Runs read-only statements and streams the result, so that a large result need not fit in memory. If the consumer
    /// is slow, unconsumed rows are spilled to disk.
    /// </summary>
    /// <remarks>Returns once the first chunk is ready. An unread large result expires after a minute.</remarks>
    /// <param name="query">The statements to run.</param>
    /// <param name="consistency">The read consistency. The default is linearizable.</param>
    /// <param name="timeout">How long to wait for that consistency. Zero means the node's default.</param>
    /// <param name="cancellation">Cancels the query.</param>
    /// <exception cref="ReadFailedException">
    /// The requested consistency was not reached in time, or this node has no database.
    /// </exception>
    /// <exception cref="QueryFailedException">The database could not be read.</exception>
    /// <exception cref="RejectedException">
    /// The node has stopped, or the limit on waiting reads has been reached.
    /// </exception>
    /// <exception cref="OperationCanceledException">The query was canceled.</exception>
    public async ValueTask<SqlStream> StreamAsync(
        SqlQuery query,
        ReadConsistency consistency = default,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(query);
        QueryResult fresh = await Group.ReadAsync(
            ask: null,
            default,
            consistency,
            timeout,
            InlineWork.IsOwnEvent,
            cancellation
        );
        Machine.Named.ThrowIfRetired();
        return await Machine.Queries.OpenStreamAsync(query, new QueryContext(fresh.Applied), cancellation);
    }

    private async ValueTask<WriteResult> SubmitAsync(
        byte[] command,
        CommandSender? sender,
        WriteOptions options,
        CancellationToken cancellation
    )
    {
        try
        {
            return await Group.WriteOwnedAsync(Machine.WithSender(command, sender), options, cancellation);
        }
        catch (RejectedException exception) when (exception.Reason == RejectReason.TooLarge && Machine.TakesParts)
        {
            // The last part only refers to the earlier ones, which each attempt sends again.
            if (options is { Session: not 0, RequestDigest: 0 })
            {
                options = options with { RequestDigest = RequestDigest.OfCommand(command) };
            }

            return await SqlParts.SendAsync(command, (part, isLast) =>
                Group.WriteOwnedAsync(Machine.WithSender(part, sender), isLast ? options : default, cancellation)
            );
        }
    }

    private async ValueTask<SqlWritten> SendAsync(
        CommandSender? sender,
        Stream source,
        TimeSpan lifetime,
        Func<byte[], byte[]> end,
        WriteOptions last,
        IProgress<long>? progress,
        CancellationToken cancellation,
        Func<ValueTask>? beforeEnd = null
    )
    {
        CallerContext.Leave();
        ThrowIfUnreadable(source);
        await AgreeBeforeAsync(default, cancellation);
        last = await WithDigestAsync(last, source, cancellation);
        byte[] hash = await SHA256.HashDataAsync(source, cancellation);
        if (await Group.Sessions.IsSettledAsync(last, cancellation))
        {
            // The last command only fetches the first result, so new chunks would stay behind until they expire.
            return await SendAsync(end(hash), sender, cancellation, last);
        }

        using IDisposable? slot = await Machine.EnterLoadAsync(cancellation);
        source.Position = 0;
        var upload = new Upload(hash, source.Length, Math.Max(1, (long)lifetime.TotalSeconds));
        SqlWritten sent = await SendPieceAsync(Upload.EncodeBegin(upload), sender, cancellation);
        byte[] chunk = new byte[Upload.PieceBytes];
        long offset = 0;
        int count;
        while (
            sent.Answer.Refusal is null
            && (count = await source.ReadAtLeastAsync(chunk, chunk.Length, throwOnEndOfStream: false, cancellation)) > 0
        )
        {
            sent = await SendPieceAsync(Upload.EncodePiece(hash, offset, chunk.AsSpan(0, count)), sender, cancellation);
            offset += count;
            progress?.Report(offset);
        }

        if (sent.Answer.Refusal is not null)
        {
            return sent;
        }

        await (beforeEnd?.Invoke() ?? default);
        return await SendAsync(end(hash), sender, cancellation, last);
    }

    private static async ValueTask<WriteOptions> WithDigestAsync(
        WriteOptions options,
        Stream upload,
        CancellationToken cancellation
    ) =>
        options is { Session: not 0, RequestDigest: 0 }
            ? options with
            {
                RequestDigest = await RequestDigest.OfStreamAsync(upload, cancellation),
            }
            : options;

    private static void ThrowIfUnreadable(Stream source)
    {
        ArgumentNullException.ThrowIfNull(source);
        if (!source.CanSeek || source.Length == 0)
        {
            throw new ArgumentException("The stream must be seekable and must not be empty.", nameof(source));
        }
    }

    // An unknown outcome of the engine agreement is reported as a rejection, because the caller's request has not been
    // sent. A follower applies the agreement late, so wait for it to be applied to avoid proposing twice.
    internal async ValueTask AgreeBeforeAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (Machine.HasAgreed)
        {
            return;
        }

        CallerContext.Leave();
        try
        {
            await Group.WaitAsync(ReadConsistency.Linearizable, timeout, cancellation);
            await AgreeAsync(timeout, cancellation);
            await Group.WaitAsync(ReadConsistency.Linearizable, timeout, cancellation);
        }
        catch (UnknownOutcomeException unknown)
        {
            throw new RejectedException(
                RejectReason.TimedOut,
                $"The cluster has not yet agreed on a SQLite version and settings: {unknown.Message} Try again."
            );
        }
        catch (ReadFailedException exception)
        {
            throw new RejectedException(exception.Reason, exception.Message);
        }
    }

    // A chunk alone does not change the database, and the load does not proceed after a failed chunk. So report an
    // unknown outcome as a rejection.
    private async ValueTask<SqlWritten> SendPieceAsync(
        byte[] command,
        CommandSender? sender,
        CancellationToken cancellation
    )
    {
        try
        {
            return await SendAsync(command, sender, cancellation);
        }
        catch (UnknownOutcomeException unknown)
        {
            throw new RejectedException(
                RejectReason.TimedOut,
                "The upload was aborted because a chunk was not acknowledged. Nothing was applied. "
                    + $"Retry the upload. The error for that chunk was: {unknown.Message}"
            );
        }
    }

    private async ValueTask<SqlWritten> SendAsync(
        byte[] command,
        CommandSender? sender,
        CancellationToken cancellation,
        WriteOptions options = default
    )
    {
        WriteResult result = await Group.WriteOwnedAsync(Machine.WithSender(command, sender), options, cancellation);
        return new SqlWritten(SqlWire.DecodeAnswer(result.Answer), result.Index);
    }

    // Scales progress to the length of the caller's stream, because the converted data may have a different length.
    private sealed class Scaled(IProgress<long> progress, long sourceLength, long sentLength) : IProgress<long>
    {
        public void Report(long value) => progress.Report((long)((Int128)value * sourceLength / sentLength));
    }
}
