using System.Diagnostics;
using System.Globalization;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using Graft.Network;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Graft.Server;

/// <summary>Authenticates HTTP requests by username and password, by token, or by session cookie.</summary>
/// <remarks>
/// A verified password is cached as a hash under a per-process key, so that the next request doesn't cost a tenth of a
/// second. The entry becomes invalid when the account's password changes. Wrong passwords are cached too, so an
/// application that repeats an old password isn't treated as guessing. Each database has its own instance, which
/// shares the caches and limits of the default database's.
/// </remarks>
internal sealed class HttpLogins(
    NodeAuthenticator authenticator,
    CookieAuthentication? cookies = null,
    HttpLogins? root = null
)
{
    private const int RememberedMax = 10_000;

    // After a wrong password, the hashing permit is held idle for this multiple of the time that the check took.
    private const int DelayFactor = 3;

    private const string TooManyForUser =
        "too many pending login attempts for this user from this address; retry later";

    // Base64 uses four characters for three bytes (RFC 4648, section 4).
    private const int Base64LengthMax = UnauthenticatedLimits.BytesMax * 4 / 3;

    private readonly byte[] _key = root?._key ?? RandomNumberGenerator.GetBytes(32);
    private readonly RequestNonces _nonces = root?._nonces ?? new(TimeProvider.System);
    private readonly Lock _gate = root?._gate ?? new();
    private readonly Dictionary<string, Verifier> _remembered = root?._remembered ?? new(StringComparer.Ordinal);
    private readonly Dictionary<string, Verifier> _refused = root?._refused ?? new(StringComparer.Ordinal);

    // Limits pending password checks, since each one keeps its request's headers in memory.
    private readonly MemoryBudget _pendingChecks = root?._pendingChecks ?? new(UnauthenticatedLimits.LoginsMax);

    // Limits password hashing so that unauthenticated clients can't take the CPU from authenticated ones, and one
    // address can't starve another.
    private readonly FairSemaphore<string> _hashing = root?._hashing
        ?? new(Math.Max(1, Environment.ProcessorCount / 2));

    /// <summary>Whether authentication is required.</summary>
    internal bool IsOn => authenticator.Unauthenticated is null;

    /// <inheritdoc cref="NodeAuthenticator.PolicyOf"/>
    internal string Policy => authenticator.Policy;

    /// <summary>The reason why this node can't verify users and tokens, or null if it can.</summary>
    internal AccountState? Unavailable => authenticator.Unavailable;

    /// <inheritdoc cref="NodeAuthenticator.IsDropped"/>
    internal bool IsDropped => authenticator.IsDropped;

    internal DatabaseAccess Databases => authenticator.Databases;

    /// <summary>Creates the instance for another database.</summary>
    internal HttpLogins For(NodeAuthenticator database) => new(database, cookies, this);

    /// <summary>
    /// Rechecks an administrator who uses a named database, because no log orders a revocation with that database's
    /// data. Returns other callers unchanged.
    /// </summary>
    internal async ValueTask<Caller?> ConfirmAsync(
        Caller? caller,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        if (caller is not { IsExternal: true })
        {
            return caller;
        }

        await Databases.CatchUpAsync(timeout, cancellationToken);
        return Renew(caller);
    }

    /// <summary>
    /// Waits briefly for this node to catch up, and then returns whether clients are still refused because the accounts
    /// are not current. Always false on a witness.
    /// </summary>
    internal async ValueTask<bool> IsCatchingUpAsync(CancellationToken cancellationToken)
    {
        if (authenticator.Unavailable is not null)
        {
            await authenticator.WaitForState(cancellationToken);
        }

        return authenticator.Unavailable is not (null or AccountState.Witness);
    }

    /// <summary>Identifies the caller of a request that only reads the node's status.</summary>
    /// <inheritdoc cref="IdentifyAsync(HttpContext)"/>
    internal ValueTask<Caller?> IdentifyObserverAsync(HttpContext context) =>
        authenticator.Unauthenticated is { } caller ? ValueTask.FromResult<Caller?>(caller) : IdentifyAsync(context);

    /// <summary>Authenticates a request by its Authorization header or session cookie.</summary>
    /// <returns>The caller, or null if the credentials are missing or invalid.</returns>
    /// <exception cref="RequestRefusedException">
    /// Too many login attempts are pending, overall or for this user and address.
    /// </exception>
    /// <exception cref="OverloadedException">The node's accounts are not current.</exception>
    internal ValueTask<Caller?> IdentifyAsync(HttpContext context)
    {
        string? header = context.Request.Headers.Authorization;
        if (header is null && !authenticator.IsOpen)
        {
            return IdentifyCookieAsync(context);
        }

        bool isLogin = AuthenticationHeaderValue.TryParse(header, out AuthenticationHeaderValue? authorization);
        return isLogin && authorization!.Scheme == RequestProof.Scheme && !authenticator.IsOpen
            ? IdentifyAsync(context, RequestProof.TryRead(authorization.Parameter))
            : IdentifyAsync(context, isLogin ? Read(authorization!) : null);
    }

    /// <summary>Authenticates with a token that wasn't sent in the Authorization header.</summary>
    /// <inheritdoc cref="IdentifyAsync(HttpContext)"/>
    internal ValueTask<Caller?> IdentifyAsync(HttpContext context, string token) =>
        IdentifyAsync(context, OfToken(token));

    /// <summary>Authenticates with a username and password that weren't sent in the Authorization header.</summary>
    /// <inheritdoc cref="IdentifyAsync(HttpContext)"/>
    internal ValueTask<Caller?> IdentifyAsync(HttpContext context, string name, string password) =>
        IdentifyAsync(context, OfUser(name, password));

    /// <summary>Returns the challenge that a client needs to authenticate its next request with a proof.</summary>
    internal async ValueTask<(byte[] Nonce, Verifier Verifier)> ChallengeAsync(
        Login login,
        CancellationToken cancellationToken
    )
    {
        if (!IsOn)
        {
            return (_nonces.Issue(), authenticator.DummyVerifier(login));
        }

        await authenticator.WaitForAccountsAsync(login.Kind, cancellationToken);
        return (_nonces.Issue(), authenticator.Find(login.Kind, login.Name) ?? authenticator.DummyVerifier(login));
    }

    /// <summary>
    /// Throws unless the accounts are current. Used for WebSockets, which authenticate after the HTTP status has been
    /// sent.
    /// </summary>
    /// <exception cref="OverloadedException">The node's accounts are not current.</exception>
    internal ValueTask ExpectAccountsAsync(CancellationToken cancellationToken) =>
        authenticator.WaitForAccountsAsync(null, cancellationToken);

    private static bool MayWait(HttpContext context) => context.Features.Get<HeldTime>() is not { HasTimedOut: true };

    private ValueTask WaitForAccountsAsync(HttpContext context, LoginKind? kind)
    {
        if (!MayWait(context))
        {
            authenticator.EnsureAccountsLoaded(kind);
        }

        return authenticator.WaitForAccountsAsync(kind, context.RequestAborted);
    }

    private async ValueTask<Caller?> IdentifyCookieAsync(HttpContext context)
    {
        if (authenticator.Unavailable is not null && MayWait(context))
        {
            await authenticator.WaitForState(context.RequestAborted);
        }

        // A cookie that was issued for the cluster secret is valid in every account state.
        if (cookies?.Identify(context.Request) is var (caller, _))
        {
            return authenticator.Accept(caller);
        }

        authenticator.EnsureAccountsLoaded(null);
        return authenticator.Unauthenticated;
    }

    // Verifying a proof needs no expensive hashing. Password guessing is throttled as in the native handshake.
    private async ValueTask<Caller?> IdentifyAsync(HttpContext context, RequestProof? proof)
    {
        await WaitForAccountsAsync(context, proof?.Login.Kind);
        if (
            proof?.Login is not { Kind: LoginKind.User or LoginKind.Token or LoginKind.Secret } login
            || !_nonces.IsOurs(proof.Nonce.Span)
        )
        {
            return null;
        }

        string target = context.Features.Get<IHttpRequestFeature>()?.RawTarget ?? "";
        string addressKey = LoginThrottle.AddressKeyOf(context.Connection.RemoteIpAddress);
        if (
            login.Kind == LoginKind.User
            && !await authenticator.Throttle.WaitAsync(
                addressKey,
                authenticator.KeyOf(login),
                LoginThrottle.WaitMax,
                context.RequestAborted
            )
        )
        {
            throw TooMany(context, TooManyForUser);
        }

        Verifier verifier = authenticator.Find(login.Kind, login.Name) ?? authenticator.DummyVerifier(login);
        bool isRight = proof.Verify(verifier, context.Request.Method, target);
        authenticator.Tell(login, addressKey, isRight);
        return isRight && _nonces.TryUse(proof.Nonce.Span) ? authenticator.CallerOf(login, verifier) : null;
    }

    private async ValueTask<Caller?> IdentifyAsync(HttpContext context, (Login Login, string Secret)? credentials)
    {
        await WaitForAccountsAsync(context, credentials?.Login.Kind);
        if (authenticator.Unauthenticated is { } anonymous)
        {
            return anonymous;
        }

        if (credentials is not var (login, secret))
        {
            return null;
        }

        Verifier? current = authenticator.Find(login.Kind, login.Name);
        string addressKey = LoginThrottle.AddressKeyOf(context.Connection.RemoteIpAddress);
        return login.Kind == LoginKind.Token
            ? IdentifyToken(login, secret, current, addressKey)
            : await IdentifyUserAsync(context, login, secret, current, addressKey);
    }

    /// <inheritdoc cref="NodeAuthenticator.Renew"/>
    internal Caller? Renew(Caller caller) => authenticator.Renew(caller);

    // Tokens aren't throttled: they are random, so they can't be guessed, and they are cheap to verify.
    private Caller? IdentifyToken(Login login, string secret, Verifier? current, string addressKey)
    {
        if (current?.Matches(secret) == true)
        {
            return authenticator.CallerOf(login, current);
        }

        authenticator.Throttle.RecordFailure(addressKey, $"the invalid or expired token {LogText.Quote(login.Name)}");
        return null;
    }

    private async ValueTask<Caller?> IdentifyUserAsync(
        HttpContext context,
        Login login,
        string password,
        Verifier? current,
        string addressKey
    )
    {
        string name = CacheKeyOf(login, password);
        if (IsIn(_remembered, name, current))
        {
            return authenticator.CallerOf(login, current!);
        }

        if (IsIn(_refused, name, current ?? authenticator.DummyVerifier(login)))
        {
            authenticator.Throttle.RecordFailure(
                addressKey,
                $"the same wrong password for {LogText.Quote(login.Name)}"
            );
            return null;
        }

        // A user who has authenticated from this address before is exempt from the limit.
        int slots = authenticator.Throttle.HasSucceeded(addressKey, authenticator.KeyOf(login)) ? 0 : 1;
        if (!_pendingChecks.TryReserve(addressKey, slots))
        {
            throw TooMany(context, "too many pending login attempts; retry later");
        }

        try
        {
            return await authenticator.Throttle.WaitAsync(
                addressKey,
                authenticator.KeyOf(login),
                LoginThrottle.WaitMax,
                context.RequestAborted
            )
                ? await CheckAsync(login, password, name, addressKey, context.RequestAborted)
                : throw TooMany(context, TooManyForUser);
        }
        finally
        {
            _pendingChecks.Release(addressKey, slots);
        }
    }

    private static RequestRefusedException TooMany(HttpContext context, string message)
    {
        context.Response.Headers.RetryAfter = LoginThrottle.WaitMax.TotalSeconds.ToString(CultureInfo.InvariantCulture);
        return new RequestRefusedException(StatusCodes.Status429TooManyRequests, message);
    }

    /// <summary>Returns the error message for a request that failed authentication.</summary>
    internal static string Explain(HttpRequest request) =>
        request.Headers.Authorization is not [{ } header, ..]
            ? "authentication required: send a username and password, or a token"
        : header.Length > Base64LengthMax
            ? $"the credentials are too long: a username must be at most {Login.NameBytesMax} bytes, and a "
                + $"username and password together at most {UnauthenticatedLimits.BytesMax >> 10} KiB"
        : AuthenticationHeaderValue.TryParse(header, out AuthenticationHeaderValue? authorization)
        && HasInvalidUtf8(authorization)
            ? "the username or password is not valid UTF-8; configure the client to send credentials as UTF-8"
        : "invalid username, password or token";

    private static bool HasInvalidUtf8(AuthenticationHeaderValue authorization)
    {
        byte[] bytes = new byte[authorization.Parameter?.Length ?? 0];
        return authorization.Scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase)
            && Convert.TryFromBase64String(authorization.Parameter ?? "", bytes, out int count)
            && !Utf8.IsValid(bytes.AsSpan(0, count));
    }

    private static (Login Login, string Secret)? Read(AuthenticationHeaderValue authorization)
    {
        if (authorization.Scheme.Equals("Bearer", StringComparison.OrdinalIgnoreCase))
        {
            return OfToken(authorization.Parameter);
        }

        if (authorization.Parameter?.Length > Base64LengthMax)
        {
            return null;
        }

        byte[] bytes = new byte[authorization.Parameter?.Length ?? 0];
        if (
            !authorization.Scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase)
            || !Convert.TryFromBase64String(authorization.Parameter ?? "", bytes, out int count)
        )
        {
            return null;
        }

        if (!Utf8.IsValid(bytes.AsSpan(0, count)))
        {
            return null;
        }

        string text = Encoding.UTF8.GetString(bytes, 0, count);
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        return colon > 0 ? OfUser(text[..colon], text[(colon + 1)..]) : null;
    }

    private static (Login Login, string Secret)? OfToken(string? token) =>
        Credential.TryReadToken(token, out string id, out string secret)
            ? (new Login(LoginKind.Token, id, 0), secret)
            : null;

    // Limit the name's length, because even unknown names are retained for a while. No account has a longer name.
    private static (Login Login, string Secret)? OfUser(string name, string password) =>
        name.Length > 0
        && Encoding.UTF8.GetByteCount(name) <= Login.NameBytesMax
        && password.Length is > 0 and <= UnauthenticatedLimits.BytesMax
            ? (new Login(LoginKind.User, name, 0), password)
            : null;

    private string CacheKeyOf(Login login, string secret) =>
        Convert.ToBase64String(
            HMACSHA256.HashData(
                _key,
                Encoding.UTF8.GetBytes($"{(int)login.Kind}{authenticator.KeyOf(login)}\n{secret}")
            )
        );

    private bool IsIn(Dictionary<string, Verifier> cache, string name, Verifier? current)
    {
        lock (_gate)
        {
            return cache.TryGetValue(name, out Verifier? known) && known.IsSameAs(current);
        }
    }

    private void Keep(Dictionary<string, Verifier> cache, string name, Verifier verifier)
    {
        lock (_gate)
        {
            if (cache.Count >= RememberedMax)
            {
                cache.Clear();
            }

            cache[name] = verifier;
        }
    }

    private async Task<Caller?> CheckAsync(
        Login login,
        string password,
        string name,
        string addressKey,
        CancellationToken cancellation
    )
    {
        await _hashing.EnterAsync(addressKey, cancellation);
        TimeSpan delay = default;
        try
        {
            // Look the account up again, since it may have been created during the wait. The dummy verifier makes an
            // unknown name take as long to check as a known one.
            Verifier verifier = authenticator.Find(login.Kind, login.Name) ?? authenticator.DummyVerifier(login);

            // Check the caches again: an application that opens many connections at once sends the same credentials on
            // each.
            long began = Stopwatch.GetTimestamp();
            bool isRight =
                IsIn(_remembered, name, verifier)
                || (
                    !IsIn(_refused, name, verifier)
                    && await Task.Run(() => verifier.Matches(password), CancellationToken.None)
                );
            delay = isRight ? default : Stopwatch.GetElapsedTime(began) * DelayFactor;
            authenticator.Throttle.RecordAttempt(addressKey, authenticator.KeyOf(login), isRight);
            Keep(isRight ? _remembered : _refused, name, verifier);
            return isRight ? authenticator.CallerOf(login, verifier) : null;
        }
        finally
        {
            _ = LeaveAsync(delay);
        }
    }

    // Delays the release, or password guessing could keep half the CPUs busy at the expense of writes.
    private async Task LeaveAsync(TimeSpan delay)
    {
        if (delay > TimeSpan.Zero)
        {
            await Task.Delay(delay);
        }

        _hashing.Leave();
    }
}
