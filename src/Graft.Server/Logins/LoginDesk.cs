using System.Security.Cryptography;
using System.Text;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Knows who may log in at this node, and what each may do (docs/internals/security.md).</summary>
/// <param name="secrets">The cluster's; null if this node was given none.</param>
/// <param name="accounts">The accounts, as far as this node knows them.</param>
/// <param name="time">The clock, for tokens that expire and guesses that have to wait.</param>
/// <param name="slowed">Told of whoever guesses.</param>
internal sealed class LoginDesk(SecretFile? secrets, Func<AccountList> accounts, TimeProvider time, Action<string>? slowed = null) : INodeGuard
{
    // Callers give a hello five seconds, and hash the password in that time.
    private static readonly TimeSpan HelloWaitMax = TimeSpan.FromSeconds(2);

    // About as long as a new cluster takes to agree.
    private static readonly TimeSpan AgreementPause = TimeSpan.FromMilliseconds(50);

    /// <summary>What an operator may do.</summary>
    internal static readonly AccountRights All = AccountRights.None with { IsAdministrator = true };

    private readonly byte[] _ownKey = RandomNumberGenerator.GetBytes(32);

    internal LoginBrake Brake { get; } = new(time) { Slowed = slowed };

    /// <summary>Whether the state machine is told who asks: a database shares out its readers by that.</summary>
    internal bool SharesReaders { get; init; }

    /// <summary>Whether the accounts have been read since the start.</summary>
    internal Func<bool> KnowsAccounts { get; init; } = static () => true;

    /// <summary>Whether commands can be carried out: in a cluster's first moments they would be refused.</summary>
    internal Func<bool> TakesCommands { get; init; } = static () => true;

    /// <summary>Whether nobody is asked who it is: this node was given no secret and knows of no account, or the secrets' file says so.</summary>
    internal bool IsOpen => secrets is null ? KnowsAccounts() && accounts().Accounts.IsEmpty : secrets.LetsAnybodyIn;

    /// <summary>What tickets of browsers are signed with, by the first, and checked with, by all.</summary>
    internal IReadOnlyList<byte[]> PageKeys => secrets?.PageKeys ?? [_ownKey];

    public Credential? Credential => secrets?.Own;

    public bool Asks(Login login)
    {
        ArgumentNullException.ThrowIfNull(login);
        return !IsOpen || Find(login.Kind, login.Name) is not null;
    }

    public Verifier? Find(Login login, string remote)
    {
        ArgumentNullException.ThrowIfNull(login);
        return Find(login.Kind, login.Name) ?? Nobody(login);
    }

    public async ValueTask<Verifier?> FindAsync(Login login, string remote, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(login);
        ExpectAccounts(login.Kind);

        // The accounts were read after the hello was asked for its proof, and there are none.
        if (!Asks(login))
        {
            throw Starting();
        }

        return login.Kind != LoginKind.User || await Brake.WaitAsync(PlaceOf(remote), login.Name, HelloWaitMax, cancellation) ? Find(login, remote) : null;
    }

    public void Tell(Login login, string remote, bool isProved)
    {
        ArgumentNullException.ThrowIfNull(login);
        if (login.Kind == LoginKind.User)
        {
            Brake.Tell(PlaceOf(remote), login.Name, isProved);
        }
        else if (!isProved)
        {
            Brake.Note(PlaceOf(remote), $"the {(login.Kind == LoginKind.Token ? "token" : "cluster's secret")} {LogText.Quote(login.Name)}, which isn't known here,");
        }
    }

    public HelloRefusal? Judge(Hello hello)
    {
        ArgumentNullException.ThrowIfNull(hello);
        bool isStarting = !KnowsAccounts();
        if (IsOpen)
        {
            return null;
        }

        if (secrets is null && isStarting)
        {
            return new HelloRefusal(RefusalCode.NotReady, 0, 0, "This node has only just been started; try again.");
        }

        // Whoever passes for a node is told everything, and believed.
        bool isNode = hello.Node is not null || hello.Kind != ConnectionKind.Call;
        return CallerOf(hello) is { } caller && (!isNode || caller.Login?.Kind == LoginKind.Secret) ? null
            : new HelloRefusal(
                RefusalCode.Unauthorized,
                0,
                0,
                !isNode ? "This cluster asks for a login: a user with a password, a token, or its secret."
                : secrets is null ? "This node was started without the cluster's secret, so it can't tell who is a member."
                : "Only who proves the cluster's secret is taken for a node.");
    }

    public void Admit(Hello caller, ushort method)
    {
        if (method is not (CallMethod.Describe or CallMethod.Ready or CallMethod.ListMembers or CallMethod.Vitals))
        {
            Demand(Expect(caller), Needs.Administrator);
        }
    }

    public ReadOnlyMemory<byte> AdmitWrite(Hello caller, WriteForm form, ReadOnlyMemory<byte> command)
    {
        Caller who = Expect(caller);
        bool isOfData = form switch
        {
            WriteForm.Command => !SqlWire.IsForAdministrators(command.Span),
            WriteForm.OpenSession or WriteForm.CloseSession or WriteForm.KeepAlive or WriteForm.Fence => true,
            _ => false,
        };
        Demand(who, isOfData ? Needs.Writing : Needs.Administrator);
        if (form == WriteForm.Command && !TakesCommands())
        {
            // Clients send it again until their time is over.
            throw new OverloadedException("The cluster hasn't agreed on a version of SQLite yet.", AgreementPause);
        }

        if (secrets is null && form == WriteForm.Command && SqlWire.ChangesAccounts(command.Span))
        {
            throw WithoutSecret();
        }

        return form == WriteForm.Command && who.UserOfWrites is { } user ? SqlWire.CommandAs(user, command.Span) : command;
    }

    public ReadOnlyMemory<byte> AdmitQuery(Hello caller, ReadOnlyMemory<byte> query)
    {
        Caller who = Expect(caller);
        Demand(who, SqlWire.IsQueryForAdministrators(query.Span) ? Needs.Administrator : Needs.Reading);
        ReadOnlyMemory<byte> limited = UserOf(who, query.Span) is { } user ? SqlWire.QueryAs(user, query.Span) : query;
        return SharesReaders ? SqlWire.QueryFrom(who.Name, PlaceOf(caller.RemoteName), limited.Span) : limited;
    }

    // What a transaction writes is judged at its commit as any write: what it may do before has to be the same.
    private static string? UserOf(Caller who, ReadOnlySpan<byte> query) =>
        SqlWire.IsQueryOfTransaction(query) ? who.UserOfWrites : who.UserOfReads;

    public ReadOnlyMemory<byte> Release(Hello caller, ReadOnlyMemory<byte> answer) =>
        Expect(caller).UserOfWrites is not { } user ? answer
        : SqlWire.AnswerFor(user, answer) ?? throw new RejectedException(
            RejectReason.Unauthorized, "That number of the session was somebody else's; what was answered to it isn't told.");

    /// <summary>Why accounts aren't changed through a node that was given no secret.</summary>
    internal static RejectedException WithoutSecret() => new(
        RejectReason.Unauthorized, "This node was started without the cluster's secret. Accounts would shut everybody out who isn't one, the other nodes too: start all with it first.");

    /// <summary>Says that the node is starting, if it can't judge a login yet.</summary>
    /// <remarks>A client that is told "no such login" gives up. One that is told this tries again.</remarks>
    /// <param name="kind">The kind of the login; null if the caller has named none.</param>
    /// <exception cref="OverloadedException">The answer depends on accounts that haven't been read yet.</exception>
    internal void ExpectAccounts(LoginKind? kind)
    {
        if (!KnowsAccounts() && !IsOpen && (secrets is null || kind != LoginKind.Secret))
        {
            throw Starting();
        }
    }

    /// <summary>What a caller is told before the accounts have been read.</summary>
    internal static OverloadedException Starting() =>
        new("this node hasn't opened its database yet; try again, or see its log", AgreementPause);

    /// <summary>What a login is checked with; null if there is none such, or it has expired.</summary>
    internal Verifier? Find(LoginKind kind, string name) => kind switch
    {
        LoginKind.Secret => secrets?.Find(name),
        LoginKind.User => accounts().Accounts.GetValueOrDefault(name)?.Password,
        LoginKind.Token => accounts().Tokens.GetValueOrDefault(name) is { } token && !(token.Expires <= time.GetUtcNow()) ? token.Secret : null,
        _ => null,
    };

    /// <summary>Who logs in so; null if it isn't so any more: its password is another, its token was revoked.</summary>
    internal Caller? CallerOf(Login login, Verifier provedBy)
    {
        if (!provedBy.IsSameAs(Find(login.Kind, login.Name)))
        {
            return null;
        }

        AccountList list = accounts();
        string name = login.Kind == LoginKind.Token ? list.Tokens.GetValueOrDefault(login.Name)?.User ?? "" : login.Name;
        return login.Kind == LoginKind.Secret ? new Caller("the operator", All, login, provedBy)
            : list.Accounts.GetValueOrDefault(name) is { } account ? new Caller(name, account.Rights, login, provedBy)
            : null;
    }

    private static string PlaceOf(string remote) =>
        LoginBrake.PlaceOf(System.Net.IPEndPoint.TryParse(remote, out System.Net.IPEndPoint? place) ? place.Address : null);

    private static void Demand(Caller caller, Needs needs)
    {
        if (caller.Lacks(needs) is { } permission)
        {
            throw new RejectedException(RejectReason.Unauthorized, $"{caller.Name} lacks the permission {permission}.");
        }
    }

    private Caller? CallerOf(Hello hello) => hello is { Login: { } login, ProvedBy: { } provedBy } ? CallerOf(login, provedBy) : null;

    // A connection that was let in may have lost its login a moment ago, and is about to be ended.
    private Caller Expect(Hello hello) => CallerOf(hello) ?? (IsOpen ? Caller.Anybody
        : throw new RejectedException(RejectReason.Unauthorized, "The login isn't known any more."));

    /// <summary>What a login is checked with that there isn't: nothing matches it, and it looks like any other.</summary>
    internal Verifier Nobody(Login login)
    {
        // The same name gets the same salt each time and from each node, as one would that is there.
        byte[] key = HMACSHA256.HashData(PageKeys[0], "salts of nobody"u8);
        byte[] drawn = HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(login.Name));
        return login.Kind == LoginKind.User
            ? new Verifier(drawn.AsMemory(0, 16), Verifier.PasswordIterations, drawn, drawn)
            : new Verifier(default, 1, drawn, drawn);
    }
}
