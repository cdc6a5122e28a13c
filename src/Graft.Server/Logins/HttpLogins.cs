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
/// application that repeats an old password isn't treated as guessing.
/// </remarks>
internal sealed class HttpLogins(NodeAuthenticator desk, CookieAuthentication? pages = null)
{
    private const int RememberedMax = 10_000;

    // After a wrong password, its hashing permit stays unused for this multiple of the time the check took.
    private const int DelayFactor = 3;

    private const string TooManyAlike =
        "too many logins with that name wait already that come from there; try again later";

    // Base64 uses four characters for three bytes (RFC 4648, section 4).
    private const int MostBase64 = UnauthenticatedLimits.BytesMax * 4 / 3;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(32);
    private readonly RequestNonces _nonces = new(TimeProvider.System);
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Verifier> _remembered = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Verifier> _refused = new(StringComparer.Ordinal);

    // Limits pending password checks, since each one keeps its request's headers in memory.
    private readonly MemoryBudget _pendingChecks = new(UnauthenticatedLimits.LoginsMax);

    // Limits password hashing so that unauthenticated clients can't take the CPU from authenticated ones, and one
    // address can't starve another.
    private readonly FairSemaphore<string> _hashing = new(Math.Max(1, Environment.ProcessorCount / 2));

    /// <summary>Whether authentication is required.</summary>
    internal bool IsOn => desk.Unauthenticated is null;

    /// <summary>Returns whether clients are refused only until this node has caught up, after a brief wait.</summary>
    internal async ValueTask<bool> IsCatchingUpAsync(CancellationToken cancellationToken)
    {
        if (desk.Unavailable is not null)
        {
            await desk.WaitForState(cancellationToken);
        }

        return desk.Unavailable is not (null or AccountState.Witness);
    }

    /// <summary>Identifies the caller of a request that only reads the node's status.</summary>
    /// <inheritdoc cref="IdentifyAsync(HttpContext)"/>
    internal ValueTask<Caller?> IdentifyObserverAsync(HttpContext context) =>
        desk.Unauthenticated is { } caller ? ValueTask.FromResult<Caller?>(caller) : IdentifyAsync(context);

    /// <summary>Finds out who it is.</summary>
    /// <returns>Null if it isn't said, or wrong.</returns>
    /// <exception cref="RequestRefusedException">Too many attempts with the same name wait that come from there.</exception>
    /// <exception cref="OverloadedException">The node's accounts are not current.</exception>
    internal ValueTask<Caller?> IdentifyAsync(HttpContext context)
    {
        string? header = context.Request.Headers.Authorization;
        if (header is null && !desk.IsOpen)
        {
            return IdentifyCookieAsync(context);
        }

        bool isLogin = AuthenticationHeaderValue.TryParse(header, out AuthenticationHeaderValue? said);
        return isLogin && said!.Scheme == RequestProof.Scheme && !desk.IsOpen
            ? IdentifyAsync(context, RequestProof.TryRead(said.Parameter))
            : IdentifyAsync(context, isLogin ? Read(said!) : null);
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
            return (_nonces.Issue(), desk.DummyVerifier(login));
        }

        await desk.WaitForAccountsAsync(login.Kind, cancellationToken);
        return (_nonces.Issue(), desk.Find(login.Kind, login.Name) ?? desk.DummyVerifier(login));
    }

    /// <summary>Throws unless accounts are current. For WebSockets, which log in after the status was sent.</summary>
    /// <exception cref="OverloadedException">The node's accounts are not current.</exception>
    internal ValueTask ExpectAccountsAsync(CancellationToken cancellationToken) =>
        desk.WaitForAccountsAsync(null, cancellationToken);

    private async ValueTask<Caller?> IdentifyCookieAsync(HttpContext context)
    {
        if (desk.Unavailable is not null)
        {
            await desk.WaitForState(context.RequestAborted);
        }

        // A cookie that was issued for the cluster's secret is valid in every state.
        if (pages?.Identify(context.Request) is var (caller, _))
        {
            return caller;
        }

        desk.EnsureAccountsLoaded(null);
        return desk.Unauthenticated;
    }

    // Verifying a proof needs no expensive hashing. Password guessing is throttled as in the native handshake.
    private async ValueTask<Caller?> IdentifyAsync(HttpContext context, RequestProof? proof)
    {
        await desk.WaitForAccountsAsync(proof?.Login.Kind, context.RequestAborted);
        if (
            proof?.Login is not { Kind: LoginKind.User or LoginKind.Token or LoginKind.Secret } login
            || !_nonces.IsOurs(proof.Nonce.Span)
        )
        {
            return null;
        }

        string target = context.Features.Get<IHttpRequestFeature>()?.RawTarget ?? "";
        string place = LoginThrottle.AddressKeyOf(context.Connection.RemoteIpAddress);
        if (
            login.Kind == LoginKind.User
            && !await desk.Throttle.WaitAsync(place, login.Name, LoginThrottle.WaitMax, context.RequestAborted)
        )
        {
            throw TooMany(context, TooManyAlike);
        }

        Verifier verifier = desk.Find(login.Kind, login.Name) ?? desk.DummyVerifier(login);
        bool isRight = proof.Verify(verifier, context.Request.Method, target);
        desk.Tell(login, place, isRight);
        return isRight && _nonces.TryUse(proof.Nonce.Span) ? desk.CallerOf(login, verifier) : null;
    }

    private async ValueTask<Caller?> IdentifyAsync(HttpContext context, (Login Login, string Secret)? said)
    {
        await desk.WaitForAccountsAsync(said?.Login.Kind, context.RequestAborted);
        if (desk.Unauthenticated is { } anybody)
        {
            return anybody;
        }

        if (said is not var (login, secret))
        {
            return null;
        }

        Verifier? current = desk.Find(login.Kind, login.Name);
        string place = LoginThrottle.AddressKeyOf(context.Connection.RemoteIpAddress);
        return login.Kind == LoginKind.Token
            ? IdentifyToken(login, secret, current, place)
            : await IdentifyUserAsync(context, login, secret, current, place);
    }

    /// <summary>Somebody who has been let in, with the rights of now; null if it wouldn't be let in any more.</summary>
    /// <exception cref="OverloadedException">The node's accounts are not current.</exception>
    internal Caller? Renew(Caller caller) =>
        caller is { Login: { } login, ProvedBy: { } provedBy } ? desk.CallerOf(login, provedBy) : desk.Unauthenticated;

    // Tokens aren't throttled: they are random, so they can't be guessed, and they are cheap to verify.
    private Caller? IdentifyToken(Login login, string secret, Verifier? current, string place)
    {
        if (current?.Matches(secret) == true)
        {
            return desk.CallerOf(login, current);
        }

        desk.Throttle.RecordFailure(place, $"the token {LogText.Quote(login.Name)}, which isn't there or has expired,");
        return null;
    }

    private async ValueTask<Caller?> IdentifyUserAsync(
        HttpContext context,
        Login login,
        string password,
        Verifier? current,
        string place
    )
    {
        string name = CacheKeyOf(login, password);
        if (IsIn(_remembered, name, current))
        {
            return desk.CallerOf(login, current!);
        }

        if (IsIn(_refused, name, current ?? desk.DummyVerifier(login)))
        {
            desk.Throttle.RecordFailure(place, $"the same wrong password for {LogText.Quote(login.Name)}");
            return null;
        }

        // A user who has authenticated from this address before is exempt from the limit.
        int places = desk.Throttle.HasSucceeded(place, login.Name) ? 0 : 1;
        if (!_pendingChecks.TryReserve(place, places))
        {
            throw TooMany(context, "too many logins wait to be checked; try again later");
        }

        try
        {
            return await desk.Throttle.WaitAsync(place, login.Name, LoginThrottle.WaitMax, context.RequestAborted)
                ? await CheckAsync(login, password, name, place, context.RequestAborted)
                : throw TooMany(context, TooManyAlike);
        }
        finally
        {
            _pendingChecks.Release(place, places);
        }
    }

    private static RequestRefusedException TooMany(HttpContext context, string why)
    {
        context.Response.Headers.RetryAfter = LoginThrottle.WaitMax.TotalSeconds.ToString(CultureInfo.InvariantCulture);
        return new RequestRefusedException(StatusCodes.Status429TooManyRequests, why);
    }

    /// <summary>Returns the error message for a request that failed authentication.</summary>
    internal static string Explain(HttpRequest request) =>
        request.Headers.Authorization is not [{ } header, ..] ? "this takes a login: a user with a password, or a token"
        : header.Length > MostBase64 ? $"the login is too long: a name has up to {Login.NameBytesMax} bytes"
        : AuthenticationHeaderValue.TryParse(header, out AuthenticationHeaderValue? said) && HasInvalidUtf8(said)
            ? "the name or the password isn't UTF-8, which logins here have to be; have the client send UTF-8"
        : "there is no such login, or it has another password";

    private static bool HasInvalidUtf8(AuthenticationHeaderValue said)
    {
        byte[] bytes = new byte[said.Parameter?.Length ?? 0];
        return said.Scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase)
            && Convert.TryFromBase64String(said.Parameter ?? "", bytes, out int count)
            && !Utf8.IsValid(bytes.AsSpan(0, count));
    }

    private static (Login Login, string Secret)? Read(AuthenticationHeaderValue said)
    {
        if (said.Scheme.Equals("Bearer", StringComparison.OrdinalIgnoreCase))
        {
            return OfToken(said.Parameter);
        }

        if (said.Parameter?.Length > MostBase64)
        {
            return null;
        }

        byte[] bytes = new byte[said.Parameter?.Length ?? 0];
        if (
            !said.Scheme.Equals("Basic", StringComparison.OrdinalIgnoreCase)
            || !Convert.TryFromBase64String(said.Parameter ?? "", bytes, out int count)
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
            HMACSHA256.HashData(_key, Encoding.UTF8.GetBytes($"{(int)login.Kind}{login.Name}\n{secret}"))
        );

    private bool IsIn(Dictionary<string, Verifier> kept, string name, Verifier? current)
    {
        lock (_gate)
        {
            return kept.TryGetValue(name, out Verifier? known) && known.IsSameAs(current);
        }
    }

    private void Keep(Dictionary<string, Verifier> kept, string name, Verifier verifier)
    {
        lock (_gate)
        {
            if (kept.Count >= RememberedMax)
            {
                kept.Clear();
            }

            kept[name] = verifier;
        }
    }

    private async Task<Caller?> CheckAsync(
        Login login,
        string password,
        string name,
        string place,
        CancellationToken cancellation
    )
    {
        await _hashing.EnterAsync(place, cancellation);
        TimeSpan rest = default;
        try
        {
            // Look the account up again, since it may have been created during the wait. An unknown name takes as long
            // to check as a known one.
            Verifier verifier = desk.Find(login.Kind, login.Name) ?? desk.DummyVerifier(login);

            // Check the caches again: an application that opens many connections at once sends the same credentials on
            // each.
            long began = Stopwatch.GetTimestamp();
            bool isRight =
                IsIn(_remembered, name, verifier)
                || (
                    !IsIn(_refused, name, verifier)
                    && await Task.Run(() => verifier.Matches(password), CancellationToken.None)
                );
            rest = isRight ? default : Stopwatch.GetElapsedTime(began) * DelayFactor;
            desk.Throttle.RecordAttempt(place, login.Name, isRight);
            Keep(isRight ? _remembered : _refused, name, verifier);
            return isRight ? desk.CallerOf(login, verifier) : null;
        }
        finally
        {
            _ = LeaveAsync(rest);
        }
    }

    // Delays the release, or password guessing could keep half the CPUs busy at the expense of writes.
    private async Task LeaveAsync(TimeSpan rest)
    {
        if (rest > TimeSpan.Zero)
        {
            await Task.Delay(rest);
        }

        _hashing.Leave();
    }
}
