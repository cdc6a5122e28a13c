using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Authenticates and authorizes callers on this node (docs/internals/security.md).</summary>
/// <remarks>
/// Each database has its own instance. The default database's is the node's guard, and leaves the connections and
/// calls of named databases to <see cref="Databases"/>.
/// </remarks>
/// <param name="secrets">The cluster secrets, or null if this node has none.</param>
/// <param name="accounts">Returns this node's current view of the accounts.</param>
/// <param name="time">The clock, for token expiry and throttling.</param>
/// <param name="warn">Receives warnings about password guessing.</param>
internal sealed class NodeAuthenticator(
    SecretFile? secrets,
    Func<AccountList> accounts,
    TimeProvider time,
    Action<string>? warn = null
) : IAuditingGuard, IGroupLogins, IFactSource
{
    // Clients allow five seconds for the handshake, and must also hash the password in that time.
    private static readonly TimeSpan HandshakeDelayMax = TimeSpan.FromSeconds(2);

    // Roughly how long a new cluster takes to agree on a SQLite version.
    private static readonly TimeSpan AgreementPause = TimeSpan.FromMilliseconds(50);

    // Saves parsing a connection's address for each of its queries.
    private static readonly ConditionalWeakTable<Hello, string> AddressKeys = [];

    /// <summary>The permissions of an operator.</summary>
    internal static readonly AccountRights All = AccountRights.None with { IsAdministrator = true };

    private readonly byte[] _ownKey = RandomNumberGenerator.GetBytes(32);

    internal TokenUsage Tokens { private get; init; } = new();

    internal LoginThrottle Throttle { get; private init; } = new(time) { Slowed = warn };

    /// <summary>The node's databases, or null if its state machine isn't SQLite.</summary>
    internal DatabaseHost? Host { private get; init; }

    /// <summary>The clock for the waits of named databases.</summary>
    internal TimeProvider NodeTime { private get; init; } = TimeProvider.System;

    internal DatabaseAccess Databases =>
        Root?.Databases ?? field ?? LazyInitializer.EnsureInitialized(ref field, () => new(this, Host));

    /// <summary>Whether this instance belongs to a named database that has been dropped.</summary>
    internal bool IsDropped =>
        Database is { } own && (own.Machine.Retired.IsCancellationRequested || Root!.Host!.Find(own.Id) is null);

    // The default database's instance, or null in that instance.
    private NodeAuthenticator? Root { get; init; }

    // Null for the default database, and for a database that doesn't exist.
    private HostedDatabase? Database { get; init; }

    /// <summary>
    /// Whether queries carry the caller's identity, which the database uses to share its read connections fairly.
    /// </summary>
    internal bool SharesReaders { get; init; }

    /// <summary>Returns whether the accounts can be used for authentication.</summary>
    internal Func<AccountState> State { get; init; } = static () => AccountState.Current;

    /// <summary>Waits briefly if the accounts are about to become current.</summary>
    internal Func<CancellationToken, ValueTask> WaitForState { get; init; } = static _ => default;

    /// <summary>Adds the sender to a command, if the state machine supports that.</summary>
    internal Func<ReadOnlyMemory<byte>, CommandSender?, ReadOnlyMemory<byte>> WithSender { get; init; } =
        static (command, _) => command;

    /// <summary>
    /// Whether commands can be executed. False while a new cluster is still agreeing on a SQLite version.
    /// </summary>
    internal Func<bool> AcceptsCommands { get; init; } = static () => true;

    /// <summary>
    /// The identity of a client without credentials, or null if this node requires authentication. Authentication is
    /// not required if the secret file allows anonymous access, or if the node has no secret and knows of no accounts
    /// in any database.
    /// </summary>
    /// <remarks>
    /// A node without a secret has no operator login, so it keeps accepting anonymous clients when halted or lagging.
    /// If the cluster has accounts by then, those clients' writes are rejected when applied. However, a node that has
    /// never caught up can't trust its empty account list, and only lets clients read the status.
    /// </remarks>
    internal Caller? Unauthenticated =>
        secrets is not null
            ? (secrets.AllowsAnonymous ? Caller.Anybody : null)
            : State() switch
            {
                AccountState.Opening => null,
                _ when !accounts().Accounts.IsEmpty || Databases.HasAccounts => null,
                AccountState.Rebuilding or AccountState.Witness => Caller.Observer,
                _ => Caller.Anonymous,
            };

    /// <summary>Whether clients have full access without a login.</summary>
    internal bool IsOpen => Unauthenticated is { Rights.IsAdministrator: true };

    /// <summary>
    /// The account state that prevents this node from serving clients, or null if clients can be served.
    /// </summary>
    /// <remarks>
    /// Every rejection because of stale accounts is based on this property. Callers with the cluster secret bypass the
    /// check, and the value is always null while <see cref="IsOpen"/> is true.
    /// </remarks>
    internal AccountState? Unavailable => State() is not AccountState.Current and var state && !IsOpen ? state : null;

    /// <summary>The keys for session tickets. The first one signs, and all are accepted.</summary>
    internal IReadOnlyList<byte[]> PageKeys => secrets?.PageKeys ?? [_ownKey];

    public Credential? Credential => secrets?.Own;

    /// <inheritdoc cref="PolicyOf"/>
    internal string Policy => PolicyOf(secrets);

    /// <summary>
    /// Names the node's own part of <see cref="Unauthenticated"/>. Members with equal values grant the same rights.
    /// </summary>
    internal static string PolicyOf(SecretFile? secrets) =>
        secrets is null ? "accounts"
        : secrets.AllowsAnonymous ? "anonymous"
        : "login";

    /// <summary>Creates the authenticator of a named database, or for null, of one that doesn't exist.</summary>
    internal NodeAuthenticator For(HostedDatabase? database)
    {
        AccountMonitor? monitor = database is null ? null : new AccountMonitor(database.Machine, NodeTime);
        monitor?.Attach(database!.Group);
        return new NodeAuthenticator(secrets, () => database?.Machine.Accounts ?? AccountList.Empty, time)
        {
            Root = this,
            Database = database,
            Tokens = Tokens,
            Throttle = Throttle,
            SharesReaders = SharesReaders,
            WithSender = database is null ? WithSender : database.Machine.WithSender,

            // Without a secret, the default database's accounts also decide whether logins are required.
            State = () =>
                monitor?.State is { } own && (own != AccountState.Current || secrets is not null) ? own : State(),
            WaitForState = async cancellation =>
            {
                CallerContext.Leave();
                await (monitor?.WaitAsync(cancellation) ?? ValueTask.CompletedTask);
                await WaitForState(cancellation);
            },
        };
    }

    /// <summary>Identifies a user across databases. An administrator has the same key in all of them.</summary>
    internal string KeyOf(Login login) =>
        Database is { } own && IsOwn(login.Kind, login.Name) ? $"{own.Name}:{login.Name}" : login.Name;

    /// <summary>Returns how this database sees a caller of the default database. Null means no access.</summary>
    internal Caller? Accept(Caller? caller) => Root is null ? caller : caller?.AsExternal();

    /// <summary>Returns a caller with current permissions, or null if the credentials are no longer valid.</summary>
    /// <inheritdoc cref="EnsureAccountsLoaded" path="/exception"/>
    internal Caller? Renew(Caller caller) =>
        caller is not { Login: { } login, ProvedBy: { } provedBy } ? Unauthenticated
        : caller.IsExternal && Root is { } root ? Accept(root.CallerOf(login, provedBy))
        : CallerOf(login, provedBy);

    public ValueTask<(GroupId Group, ILogins Logins)> SelectAsync(Hello hello, CancellationToken cancellation) =>
        Databases.SelectAsync(hello, cancellation);

    public ValueTask<IAuditingGuard> ForCallAsync(
        Hello caller,
        GroupId group,
        ushort method,
        TimeSpan timeout,
        CancellationToken cancellation
    ) => Databases.ForCallAsync(caller, group, method, timeout, cancellation);

    public NodeVitals AddFacts(NodeVitals vitals)
    {
        vitals = CredentialFileRules.SecretProblem.Set(vitals, secrets?.FindProblem());
        vitals = CredentialFileRules.SecretTrust.Set(vitals, SecretFile.TrustOf(secrets).ToString());
        vitals = AccessRules.Authentication.Set(
            vitals,
            secrets is null ? AccessRules.NoSecret
                : secrets.AllowsAnonymous ? AccessRules.Optional
                : AccessRules.Required
        );
        (AccountToken? token, string? database) = (Host?.Machines ?? [])
            .Where(static each => each.IsNamed)
            .Select(static each => (each.Accounts, each.State?.Name))
            .Prepend((Accounts: accounts(), Name: null))
            .Select(each => (Token: Tokens.FindFirstToExpire(each.Accounts, time.GetUtcNow()), each.Name))
            .MinBy(static each => each.Token?.Expires ?? DateTimeOffset.MaxValue);
        vitals = AccessRules.TokenDatabase.Set(vitals, database);
        Tokens.Save();
        return AccessRules.TokenExpires.Set(AccessRules.TokenId.Set(vitals, token?.Id), token?.Expires);
    }

    public bool Asks(Login login)
    {
        ArgumentNullException.ThrowIfNull(login);
        return Unauthenticated is null || Lookup(login.Kind, login.Name) is not null;
    }

    public Verifier? Find(Login login, string remote)
    {
        ArgumentNullException.ThrowIfNull(login);
        return Find(login.Kind, login.Name) ?? DummyVerifier(login);
    }

    public async ValueTask<Verifier?> FindAsync(Login login, string remote, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(login);
        await WaitForAccountsAsync(login.Kind, cancellation);

        // The accounts finished loading after the handshake requested a proof, and the cluster has none.
        if (!Asks(login))
        {
            throw AccountErrors.Unavailable(AccountState.Opening);
        }

        return
            login.Kind != LoginKind.User
            || await Throttle.WaitAsync(AddressKeyOf(remote), KeyOf(login), HandshakeDelayMax, cancellation)
            ? Find(login, remote)
            : null;
    }

    public void Tell(Login login, string remote, bool isProved)
    {
        ArgumentNullException.ThrowIfNull(login);
        if (login.Kind == LoginKind.User)
        {
            Throttle.RecordAttempt(AddressKeyOf(remote), KeyOf(login), isProved);
        }
        else if (!isProved)
        {
            Throttle.RecordFailure(
                AddressKeyOf(remote),
                $"the invalid {(login.Kind == LoginKind.Token ? "token" : "cluster secret")} "
                    + $"{LogText.Quote(login.Name)}"
            );
        }
    }

    public HelloRefusal? Judge(Hello hello)
    {
        ArgumentNullException.ThrowIfNull(hello);
        if (Root is null && DatabaseAccess.SelectionOf(hello) is { } selected)
        {
            return Databases.Judge(hello, selected);
        }

        if (Unauthenticated is not null)
        {
            // Accept every peer, including other nodes, which a rebuilding node needs in order to catch up. Each call
            // is still authorized separately.
            return null;
        }

        // A peer accepted as a node receives all data and is fully trusted, so it must prove the cluster secret.
        bool isNode = hello.Node is not null || hello.Kind != ConnectionKind.Call;
        bool usesAccounts = !isNode && (secrets is null || hello.Login?.Kind is LoginKind.User or LoginKind.Token);
        if (Unavailable is { } state && (usesAccounts || (secrets is null && state == AccountState.Opening)))
        {
            return new HelloRefusal(RefusalCode.NotReady, 0, 0, AccountErrors.Describe(state));
        }

        // Check again: the accounts may have finished loading in the meantime, and be empty.
        if (Unauthenticated is not null)
        {
            return null;
        }

        return CallerOf(hello) is { } caller && (!isNode || caller.Login?.Kind == LoginKind.Secret)
            ? null
            : new HelloRefusal(
                RefusalCode.Unauthorized,
                0,
                0,
                !isNode ? "Authentication required. Provide a username and password, a token, or the cluster secret."
                    : secrets is null
                        ? "This node was started without the cluster secret, so it can't authenticate other "
                            + "nodes. Restart it with --secret-file."
                    : "Nodes must authenticate with the cluster secret."
            );
    }

    public void Admit(Hello caller, ushort method)
    {
        if (method is not (CallMethod.Describe or CallMethod.Ready or CallMethod.ListMembers or CallMethod.Vitals))
        {
            Demand(RequireCaller(caller), RequiredPermission.Administrator);
        }
    }

    public string? AccountOf(Hello caller) => CallerOf(caller)?.AccountName;

    /// <inheritdoc cref="Caller.IsExternal"/>
    internal bool IsExternal(Hello caller) => CallerOf(caller) is { IsExternal: true };

    public bool MayResolveAll(Hello caller) => LastKnown(caller).UserOfWrites is null;

    public string? DescribeForAudit(ReadOnlyMemory<byte> command) =>
        SharesReaders ? AuditedCommands.Describe(command) : null;

    public string? DescribeDatabaseCall(ReadOnlySpan<byte> body) =>
        DatabaseCall.TryRead(body) is not { } call ? null
        : call.Operation == DatabaseOperation.Create ? $"create database {LogText.Quote(call.Name)}"
        : $"drop database {LogText.Quote(Host?.Find(new GroupId(call.Group))?.Name ?? call.Name)}";

    public bool IsRejection(ReadOnlyMemory<byte> result) => AuditedCommands.IsRejection(result);

    public void AdmitBackup(Hello caller) => Demand(RequireCaller(caller), RequiredPermission.Administrator);

    public ReadOnlyMemory<byte> AdmitWrite(Hello caller, WriteForm form, ReadOnlyMemory<byte> command)
    {
        // Allow SkipEntry without credentials. A node that halts while rebuilding never catches up, and a cluster
        // without a secret has no other way to skip the entry. The leader accepts this request only for the entry at
        // which the leader itself has halted.
        if (form == WriteForm.SkipEntry && Unauthenticated is not null && CallerOf(caller) is null)
        {
            return command;
        }

        Caller who = RequireCaller(caller);
        if (form == WriteForm.Command && SharesReaders && CommandSender.IsPresent(command.Span))
        {
            throw new RejectedException(RejectReason.Malformed, "Only a node may add the sender to a command.");
        }

        if (
            form == WriteForm.Command
            && SharesReaders
            && command.Span is [SqlFormat.Version, (byte)SqlCommandKind.Database, ..]
        )
        {
            throw new RejectedException(RejectReason.Unauthorized, "Only a node may change the state of a database.");
        }

        bool isOfData = form switch
        {
            WriteForm.Command => !SqlWire.IsForAdministrators(command.Span),
            WriteForm.OpenSession or WriteForm.CloseSession or WriteForm.KeepAlive or WriteForm.Fence => true,
            _ => false,
        };
        Demand(who, isOfData ? RequiredPermission.Writing : RequiredPermission.Administrator);
        if (form == WriteForm.Command && !AcceptsCommands())
        {
            // Clients retry until their timeout expires.
            throw new OverloadedException("The cluster hasn't agreed on a version of SQLite yet.", AgreementPause);
        }

        if (secrets is null && form == WriteForm.Command && SqlWire.ChangesAccounts(command.Span))
        {
            throw WithoutSecret();
        }

        return form != WriteForm.Command
            ? command
            : WithSender(who.UserOfWrites is { } user ? SqlWire.CommandAs(user, command.Span) : command, who.Sender);
    }

    public ReadOnlyMemory<byte> AdmitQuery(Hello caller, ReadOnlyMemory<byte> query)
    {
        Caller who = RequireCaller(caller);
        Demand(
            who,
            SqlWire.IsQueryForAdministrators(query.Span) ? RequiredPermission.Administrator : RequiredPermission.Reading
        );
        ReadOnlyMemory<byte> limited = UserOf(who, query.Span) is { } user ? SqlWire.QueryAs(user, query.Span) : query;
        string address = AddressKeys.GetOrAdd(caller, static hello => AddressKeyOf(hello.RemoteName));
        return SharesReaders ? SqlWire.QueryFrom(who.Name, address, limited.Span) : limited;
    }

    // A transaction's commit is authorized like any write, so its statements must run with the same permissions.
    private static string? UserOf(Caller who, ReadOnlySpan<byte> query) =>
        SqlWire.IsQueryOfTransaction(query) ? who.UserOfWrites
        : SqlQueryCodec.IsOfStatements(query) ? who.AccountName
        : who.UserOfReads;

    // The write has been applied, so this must not report a retryable error if the state has changed since.
    public ReadOnlyMemory<byte> Release(Hello caller, ReadOnlyMemory<byte> answer) =>
        LastKnown(caller).UserOfWrites is not { } user
            ? answer
            : SqlWire.AnswerFor(user, answer)
                ?? throw new RejectedException(
                    RejectReason.Unauthorized,
                    "Another user already used this session sequence number, so its result is not available to you."
                );

    /// <summary>The error for an attempt to change accounts through a node that has no cluster secret.</summary>
    internal static RejectedException WithoutSecret() =>
        new(
            RejectReason.Unauthorized,
            "This node was started without the cluster secret. Creating an account turns on authentication and "
                + "would lock out the other nodes. Restart every node with --secret-file first."
        );

    /// <summary>Throws unless this node can check a login of the given kind.</summary>
    /// <remarks>A client gives up after an invalid-credentials error, but retries after this error.</remarks>
    /// <param name="kind">The kind of login, or null if the caller sent no credentials.</param>
    /// <exception cref="OverloadedException">The check depends on accounts that are not current.</exception>
    internal void EnsureAccountsLoaded(LoginKind? kind)
    {
        if (UsesAccounts(kind) && Unavailable is { } state)
        {
            throw AccountErrors.Unavailable(state);
        }
    }

    /// <summary>
    /// Like <see cref="EnsureAccountsLoaded"/>, but first waits briefly for a node that is catching up.
    /// </summary>
    internal async ValueTask WaitForAccountsAsync(LoginKind? kind, CancellationToken cancellationToken)
    {
        if (UsesAccounts(kind) && Unavailable is not null)
        {
            await WaitForState(cancellationToken);
            EnsureAccountsLoaded(kind);
        }
    }

    /// <summary>Returns the verifier for a login, or null if the login doesn't exist or has expired.</summary>
    /// <inheritdoc cref="EnsureAccountsLoaded" path="/exception"/>
    internal Verifier? Find(LoginKind kind, string name)
    {
        EnsureAccountsLoaded(kind);
        if (Root is { } root && !IsOwn(kind, name))
        {
            // Outdated accounts could accept a former administrator, or make a current one's client give up.
            root.EnsureAccountsLoaded(kind);
        }

        Verifier? found = Lookup(kind, name);
        if (found is null && kind == LoginKind.Token && accounts().Tokens.GetValueOrDefault(name) is { } expired)
        {
            Tokens.Record(expired, time.GetUtcNow());
        }

        return found;
    }

    /// <summary>
    /// Returns the caller for an authenticated login, or null if the credentials are no longer valid, for example
    /// because the password changed or the token was revoked.
    /// </summary>
    /// <inheritdoc cref="EnsureAccountsLoaded" path="/exception"/>
    internal Caller? CallerOf(Login login, Verifier provedBy)
    {
        EnsureAccountsLoaded(login.Kind);
        return LookupCaller(login, provedBy);
    }

    private bool UsesAccounts(LoginKind? kind) => secrets is null || kind != LoginKind.Secret;

    // A named database's own account takes precedence over an administrator of the same name.
    private bool IsOwn(LoginKind kind, string name) =>
        kind == LoginKind.Token
            ? accounts().Tokens.ContainsKey(name)
            : kind == LoginKind.User && accounts().Accounts.ContainsKey(name);

    private Verifier? LookupClusterWide(LoginKind kind, string name)
    {
        AccountList list = accounts();
        string user = kind == LoginKind.Token ? list.Tokens.GetValueOrDefault(name)?.User ?? "" : name;
        return list.Accounts.GetValueOrDefault(user) is { Rights.CoversCluster: true } ? Lookup(kind, name) : null;
    }

    private Verifier? Lookup(LoginKind kind, string name) =>
        kind switch
        {
            LoginKind.Secret => secrets?.Find(name),
            _ when Root is { } root && !IsOwn(kind, name) => root.LookupClusterWide(kind, name),
            LoginKind.User => accounts().Accounts.GetValueOrDefault(name)?.Password,
            LoginKind.Token => accounts().Tokens.GetValueOrDefault(name) is { } token
            && !(token.Expires <= time.GetUtcNow())
                ? token.Secret
                : null,
            _ => null,
        };

    private Caller? LookupCaller(Login login, Verifier provedBy)
    {
        if (Root is { } root && !IsOwn(login.Kind, login.Name))
        {
            return Accept(root.LookupCaller(login, provedBy));
        }

        if (!provedBy.IsSameAs(Lookup(login.Kind, login.Name)))
        {
            return null;
        }

        AccountList list = accounts();
        string name = login.Kind == LoginKind.Token ? "" : login.Name;
        if (login.Kind == LoginKind.Token && list.Tokens.GetValueOrDefault(login.Name) is { } token)
        {
            name = token.User;
            Tokens.Record(token, time.GetUtcNow());
        }

        return login.Kind == LoginKind.Secret ? new Caller("the operator", All, login, provedBy)
            : list.Accounts.GetValueOrDefault(name) is { } account
                ? new Caller(name, RightsOf(account), login, provedBy) { Database = Database?.Id }
            : null;
    }

    // A named database can't grant the permissions that cover the whole cluster, whatever its file contains.
    private AccountRights RightsOf(Account account) =>
        Root is null || !account.Rights.CoversCluster ? account.Rights
        : account.Rights.IsAdministrator ? AccountRights.None with { Everywhere = TableAccess.Full }
        : account.Rights with { MayBackUp = false };

    private static string AddressKeyOf(string remote) =>
        LoginThrottle.AddressKeyOf(
            System.Net.IPEndPoint.TryParse(remote, out System.Net.IPEndPoint? endpoint) ? endpoint.Address : null
        );

    private static void Demand(Caller caller, RequiredPermission needs)
    {
        if (caller.Lacks(needs) is { } permission)
        {
            throw new RejectedException(RejectReason.Unauthorized, $"{caller.Name} lacks the permission {permission}.");
        }
    }

    // A restored copy has the same verifiers as its source, so the handshake decides whose login this is.
    private Caller? CallerOf(Hello hello) =>
        hello is not { Login: { } login, ProvedBy: { } provedBy } ? null
        : Root is { } root && DatabaseAccess.SelectionOf(hello) is null ? Accept(root.LookupCaller(login, provedBy))
        : LookupCaller(login, provedBy);

    private Caller RequireCaller(Hello hello) =>
        UsesAccounts(hello.Login?.Kind) && Unavailable is { } state
            ? throw AccountErrors.ForCall(state)
            : LastKnown(hello);

    // An authenticated connection may just have lost its credentials and be about to be closed.
    internal Caller LastKnown(Hello hello) =>
        CallerOf(hello)
        ?? Unauthenticated
        ?? throw new RejectedException(RejectReason.Unauthorized, "The credentials are no longer valid.");

    /// <summary>
    /// Returns a dummy verifier for an unknown login. The dummy looks like a real verifier but matches no password,
    /// which prevents user enumeration.
    /// </summary>
    internal Verifier DummyVerifier(Login login)
    {
        // Use the default database's salt, or comparing the two would reveal its users.
        if (Root is { } root)
        {
            byte[] none = new byte[SHA256.HashSizeInBytes];
            Verifier model = root.Lookup(login.Kind, login.Name) ?? root.DummyVerifier(login);
            return new Verifier(model.Salt, model.Iterations, none, none);
        }

        // As with a real account, the same name gets the same salt every time, and on every node that has the same
        // cluster secret.
        byte[] key = HMACSHA256.HashData(PageKeys[0], "salts of nobody"u8);
        byte[] derived = HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(login.Name));
        return login.Kind == LoginKind.User
            ? new Verifier(derived.AsMemory(0, 16), Verifier.PasswordIterations, derived, derived)
            : new Verifier(default, 1, derived, derived);
    }
}
