using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>
/// The client shared by all connections of a data source, with the timeout and retry rules for calls to the cluster.
/// </summary>
internal sealed class Cluster : IAsyncDisposable
{
    // Opening a connection does not probe a cluster that has responded within this time.
    private static readonly TimeSpan Fresh = TimeSpan.FromSeconds(5);

    // The extra time allowed for resolving the outcome of a write that has timed out.
    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(10);

    private static readonly TlsAdvice TlsAdvice = new(
        $"add {Keyword.Authority.Name}=ca.pem to the connection string, or "
            + $"{Keyword.Tls.Name}=True if the system trusts the node's certificate",
        $"set {Keyword.Tls.Name}=False in the connection string",
        $"{Keyword.Authority.Name}=ca.pem in the connection string",
        $"{Keyword.Certificate.Name} and {Keyword.Key.Name} in the connection string"
    );

    private readonly GraftClient _client;
    private readonly GraftConnectionStringBuilder _settings;
    private readonly GraftConsistency _consistency;
    private readonly Lock _gate = new();
    private int _users;
    private bool _isRetired;
    private readonly TimeProvider _time;
    private long _respondedAt = long.MinValue;

    /// <summary>Creates the client without connecting.</summary>
    /// <param name="settings">The connection settings.</param>
    /// <param name="time">The clock that measures the time since the last response.</param>
    /// <param name="seams">
    /// The client's network, clock and random seed in a simulation, or null for the real ones.
    /// </param>
    /// <exception cref="ArgumentException">The settings specify no node or are inconsistent.</exception>
    internal Cluster(GraftConnectionStringBuilder settings, TimeProvider time, ClientSeams? seams = null)
    {
        (_settings, _consistency, _time) = (settings, settings.Consistency, time);
        IsNamed = settings.IsNamed;
        Jitter = seams is null ? Random.Shared : new Random((int)seams.Seed);
        if (settings.Addresses.Count == 0)
        {
            throw new ArgumentException(
                "The connection string must specify at least one node, for example Host=node1:8080.",
                nameof(settings)
            );
        }

        if (settings.Token.Length > 0 && settings.Username.Length > 0)
        {
            throw new ArgumentException(
                "The connection string must not specify both Token and Username. Remove one of them.",
                nameof(settings)
            );
        }

        if ((settings.Username.Length > 0) != (settings.Password.Length > 0))
        {
            throw new ArgumentException(
                "The connection string must specify both Username and Password, or neither.",
                nameof(settings)
            );
        }

        TlsOptions? tls = settings.Tls
            ? new TlsOptions
            {
                AuthorityPath = OrNull(settings.CertificateAuthority),
                CertificatePath = OrNull(settings.ClientCertificate),
                KeyPath = OrNull(settings.ClientKey),
            }
            : null;
        var options = new ClientOptions
        {
            Seeds = [.. settings.Addresses],
            Database = IsNamed ? settings.Database : null,
            SettlesCancelledWrites = true,
            TlsAdvice = TlsAdvice,
            Credential =
                settings.Token.Length > 0 ? Credential.OfToken(settings.Token)
                : settings.Username.Length > 0 ? Credential.OfUser(settings.Username, settings.Password)
                : null,
        };
        _client = new GraftClient(options, seams ?? ClientSeams.OfMachine(new SocketNetworkOptions { Tls = tls }));
    }

    /// <summary>The settings that this instance was created with.</summary>
    internal GraftConnectionStringBuilder Settings => _settings;

    /// <summary>
    /// The log index of the latest write, for session consistency. Unpooled clients of one cluster share the value.
    /// </summary>
    internal StrongBox<ulong> LastWrite { get; set; } = new();

    internal ReadConsistency Consistency =>
        _consistency switch
        {
            GraftConsistency.Lease => ReadConsistency.Lease,
            GraftConsistency.Bounded => ReadConsistency.Bounded(_settings.MaxStaleness),
            GraftConsistency.Session => ReadConsistency.AtLeast(new LogIndex(Volatile.Read(ref LastWrite.Value))),
            GraftConsistency.Local => ReadConsistency.Local,
            _ => ReadConsistency.Linearizable,
        };

    /// <summary>The cluster ID, or zero until a node has responded.</summary>
    internal ClusterId Id => _client.Cluster;

    /// <summary>Identifies the database, once a node has responded. A name doesn't, because it can be reused.</summary>
    internal (ClusterId Cluster, GroupId Group) Identity => (_client.Cluster, _client.Group);

    /// <inheritdoc cref="GraftConnectionStringBuilder.IsNamed"/>
    internal bool IsNamed { get; }

    /// <inheritdoc cref="GraftClient.IsDropped"/>
    internal bool IsDropped => _client.IsDropped;

    /// <summary>Whether the database was dropped, or another cluster now responds at these addresses.</summary>
    internal bool IsReplaced => _client.IsReplaced || IsDropped;

    /// <summary>Whether any connection holds a reference.</summary>
    internal bool IsInUse => Volatile.Read(ref _users) > 0;

    /// <summary>Whether a node has responded recently enough that no probe is needed.</summary>
    internal bool IsFresh =>
        !IsReplaced
        && Volatile.Read(ref _respondedAt) is not long.MinValue and var at
        && _time.GetElapsedTime(at) <= Fresh;

    /// <summary>Waits until a node responds.</summary>
    /// <exception cref="GraftException">No node responded in time, or authentication failed.</exception>
    internal async Task ConnectAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            await _client.DescribeAsync(timeout, cancellation);
        }
        catch (ReadFailedException exception) when (!exception.IsTlsMismatch)
        {
            string advice = TlsAdvice.Suggest(_client.ListConnectErrors(), _settings.Tls) is { } text
                ? $" ({text})"
                : "";
            throw new ReadFailedException(
                exception.Reason,
                $"no node responded within {timeout.TotalSeconds} s{advice}. The connection string specifies "
                    + $"Host={_settings.Host}. "
                    + exception.Message
            );
        }

        RecordResponse();
    }

    /// <summary>Sends an encoded <see cref="RemoteCall"/> that may run for the given time.</summary>
    /// <exception cref="GraftException">No node responded.</exception>
    internal ValueTask<QueryResult> QueryAsync(
        ReadOnlyMemory<byte> query,
        ReadConsistency level,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => _client.CallSqlAsync(query, level, ForRead(timeout), cancellation);

    /// <summary>Executes statements as a replicated write that is applied at most once.</summary>
    /// <param name="request">The statements.</param>
    /// <param name="timeout">The timeout.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="RejectedException">The write had no effect.</exception>
    /// <exception cref="UnknownOutcomeException">The outcome could not be determined.</exception>
    internal async Task<SqlAnswer> WriteAsync(SqlRequest request, TimeSpan timeout, CancellationToken cancellation)
    {
        WriteResult result;
        byte[] command = SqlWire.Encode(request);
        try
        {
            result = await WriteOnceAsync(command, timeout, cancellation);
        }
        catch (RejectedException exception) when (exception.Reason == RejectReason.TooLarge)
        {
            result = await SqlParts.SendAsync(command, async (part, _) =>
                await WriteOnceAsync(part, timeout, cancellation)
            );
        }

        return SqlWire.DecodeAnswer(result.Answer);
    }

    /// <summary>Begins a transaction.</summary>
    /// <param name="options">The transaction options.</param>
    /// <param name="timeout">Returns the timeout. Invoked for each of the transaction's calls.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="GraftException">A transaction cannot be started now.</exception>
    internal async Task<SqlTransaction> BeginAsync(
        SqlTransactionOptions options,
        Func<TimeSpan> timeout,
        CancellationToken cancellation
    ) =>
        await SqlTransaction.BeginAsync(
            (query, level, cancel) =>
                _client.CallSqlAsync(
                    query,
                    level,
                    level.Kind == ReadConsistencyKind.Local ? timeout() : ForRead(timeout()),
                    cancel
                ),
            (command, cancel) => new ValueTask<WriteResult>(WriteOnceAsync(command, timeout(), cancel)),
            options with
            {
                UsesLease = _consistency == GraftConsistency.Lease,
            },
            cancellation
        );

    /// <summary>Creates or drops a database.</summary>
    internal async Task CallAsync(DatabaseCall call, TimeSpan timeout, CancellationToken cancellation) =>
        await _client.SendOnceAsync(CallMethod.Databases, call.Encode(), timeout, cancellation);

    /// <summary>Creates a reader of row changes.</summary>
    internal RemoteChanges NewChangeReader() => new(_client.QueryAsync, _time);

    /// <summary>Resolves a write whose outcome was unknown.</summary>
    /// <exception cref="GraftException">The outcome is not known yet, or can no longer be determined.</exception>
    internal async Task<bool> HasTakenEffectAsync(WriteId write, CancellationToken cancellation)
    {
        try
        {
            // A commit that hit a conflict also has a result, which reports the failure.
            WriteResult result = await _client.ResolveAsync(write, ResolveTimeout, cancellation);
            return SqlWire.DecodeAnswer(result.Answer).FirstFailure is null;
        }
        catch (RejectedException)
        {
            return false;
        }
    }

    /// <summary>The clock for transaction retries.</summary>
    internal TimeProvider Time => _time;

    /// <summary>The source of jitter for retry delays.</summary>
    internal Random Jitter { get; }

    /// <summary>Adds a reference for a connection.</summary>
    /// <returns>False if this instance has been retired.</returns>
    internal bool TryUse()
    {
        lock (_gate)
        {
            _users += _isRetired ? 0 : 1;
            return !_isRetired;
        }
    }

    /// <summary>Adds a reference for a caller that already holds one, even if this instance has been retired.</summary>
    internal void AddUser()
    {
        lock (_gate)
        {
            _users++;
        }
    }

    /// <summary>Releases a connection's reference.</summary>
    internal ValueTask LeaveAsync()
    {
        lock (_gate)
        {
            return --_users == 0 && _isRetired ? _client.DisposeAsync() : default;
        }
    }

    /// <summary>Retires the client. The sockets close once no connection uses the client.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            bool isFirst = !_isRetired;
            _isRetired = true;
            return isFirst && _users == 0 ? _client.DisposeAsync() : default;
        }
    }

    private static string? OrNull(string text) => text.Length > 0 ? text : null;

    // After half of the call's timeout, the client also starts the query on another node. Each half must
    // cover the query's full timeout, plus some time for the node to report that the query timed out.
    private static TimeSpan ForRead(TimeSpan timeout)
    {
        TimeSpan whole = (timeout + TimeSpan.FromSeconds(2)) * 2;
        return whole < GraftClient.TimeoutMax ? whole : GraftClient.TimeoutMax;
    }

    private async Task<WriteResult> WriteOnceAsync(
        ReadOnlyMemory<byte> command,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        WriteResult result;
        try
        {
            result = await _client.WriteAsync(command, timeout, cancellation);
        }
        catch (UnknownOutcomeException unknown)
            when (unknown is { Write.Session: not 0, IsAnswerLost: false, IsForgotten: false }
                && !cancellation.IsCancellationRequested
            )
        {
            try
            {
                // Resolving fences the write: a write that has not been applied by now never will be, and is reported
                // as rejected.
                result = await _client.ResolveAsync(unknown.Write, ResolveTimeout, cancellation);
            }
            catch (OperationCanceledException)
            {
                // Callers assume that a canceled write had no effect, which we don't know here. Report the unknown
                // outcome instead.
                ExceptionDispatchInfo.Throw(unknown);
                throw;
            }
        }

        RecordWrite(result.Index.Value);
        return result;
    }

    internal void RecordResponse() => Volatile.Write(ref _respondedAt, _time.GetTimestamp());

    private void RecordWrite(ulong index)
    {
        RecordResponse();
        ulong last = Volatile.Read(ref LastWrite.Value);
        while (
            index > last && Interlocked.CompareExchange(ref LastWrite.Value, index, last) is var seen && seen != last
        )
        {
            last = seen;
        }
    }
}
