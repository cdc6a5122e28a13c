using System.CommandLine;
using System.Net.Http.Headers;
using System.Text;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The flags and environment variables for authentication and TLS.</summary>
/// <remarks>
/// A flag takes precedence over the equivalent environment variable. A secret in a file is the first line that is not
/// empty, a comment or <c>*</c>.
/// </remarks>
internal sealed class LoginOptions
{
    private const string TokenVariable = "GRAFT_TOKEN";
    private const string SecretFileVariable = "GRAFT_SECRET_FILE";
    private const string AuthorityVariable = "GRAFT_CA";
    private const string CertificateVariable = "GRAFT_CERT";
    private const string KeyVariable = "GRAFT_KEY";
    private const string TlsVariable = "GRAFT_TLS";

    private readonly Option<string?> _user = Text(
        "--user",
        "Authenticate as this user; the password is read from --password-file, GRAFT_PASSWORD or a prompt",
        "name"
    );
    private readonly Option<string?> _passwordFile = Text("--password-file", "File containing the password", "path");
    private readonly Option<string?> _tokenFile = Text(
        "--token-file",
        "Authenticate with the token in this file (or GRAFT_TOKEN)",
        "path"
    );
    private readonly Option<string?> _token = Text(
        "--token",
        "Authenticate with a token; visible to other users of this machine",
        "token",
        isHidden: true
    );
    private readonly Option<string?> _secretFile = Text(
        "--secret-file",
        "File containing the cluster secret. Use it to start a node, or to authenticate a command without a user",
        "path"
    );
    private readonly Option<bool> _tls = new("--tls")
    {
        Description = "Use TLS, and trust the operating system's certificate authorities",
        Recursive = true,
    };
    private readonly Option<string?> _authority = Text(
        "--ca",
        "Use TLS, and trust the CA certificates in this PEM file",
        "path",
        "--tls-ca"
    );
    private readonly Option<string?> _certificate = Text(
        "--cert",
        "TLS certificate to present, in PEM or PFX format",
        "path",
        "--tls-cert"
    );
    private readonly Option<string?> _key = Text(
        "--key",
        "Private key for --cert, if stored in a separate file",
        "path",
        "--tls-key"
    );

    internal IEnumerable<Option> All =>
        [_user, _passwordFile, _tokenFile, _token, _secretFile, _tls, _authority, _certificate, _key];

    /// <summary>Returns the path of the cluster secret file, if specified.</summary>
    internal string? SecretFile(ParseResult typed, Terminal terminal) =>
        Value(typed, terminal, _secretFile, SecretFileVariable);

    /// <summary>Returns the TLS options, or null for plain TCP.</summary>
    internal TlsOptions? Tls(ParseResult typed, Terminal terminal)
    {
        string? authority = Value(typed, terminal, _authority, AuthorityVariable);
        string? certificate = Value(typed, terminal, _certificate, CertificateVariable);
        string? key = Value(typed, terminal, _key, KeyVariable);
        if (key is not null && certificate is null)
        {
            throw Failure.Usage("--key requires --cert, the certificate that the key belongs to");
        }

        return
            authority is null
            && certificate is null
            && !typed.GetValue(_tls)
            && terminal.Variable(TlsVariable) is not ("1" or "true")
            ? null
            : new TlsOptions
            {
                AuthorityPath = authority,
                CertificatePath = certificate,
                KeyPath = key,
            };
    }

    /// <summary>
    /// Returns the credentials and the equivalent HTTP header, or nulls if none were specified. May prompt for a
    /// password.
    /// </summary>
    /// <exception cref="FailureException">
    /// More than one authentication method was specified, or the credentials are missing or invalid.
    /// </exception>
    internal (Credential? Credential, AuthenticationHeaderValue? Header) Read(ParseResult typed, Terminal terminal)
    {
        string? user = typed.GetValue(_user);
        string? token = typed.GetValue(_token);
        string? tokenFile = typed.GetValue(_tokenFile);
        string? secretFile = typed.GetValue(_secretFile);
        if (new[] { user, token ?? tokenFile, secretFile }.Count(static each => each is not null) > 1)
        {
            throw Failure.Usage("--user, --token-file and --secret-file are mutually exclusive; specify only one");
        }

        if (token is not null)
        {
            terminal.Error.WriteLine(
                "warning: a token on the command line is visible to other users of this machine; "
                    + $"use --token-file or {TokenVariable}"
            );
        }

        bool isTyped = user is not null || token is not null || tokenFile is not null || secretFile is not null;
        token ??= isTyped ? null : terminal.Variable(TokenVariable);
        tokenFile ??= isTyped || token is { Length: > 0 } ? null : terminal.Variable("GRAFT_TOKEN_FILE");
        user ??= isTyped ? null : terminal.Variable("GRAFT_USER");
        secretFile ??= isTyped ? null : terminal.Variable(SecretFileVariable);
        if (string.IsNullOrEmpty(token) && !string.IsNullOrEmpty(tokenFile))
        {
            token = SecretText.ReadFile(tokenFile);
        }

        if (!string.IsNullOrEmpty(token))
        {
            return (Read(() => Credential.OfToken(token)), new AuthenticationHeaderValue("Bearer", token));
        }

        if (!string.IsNullOrEmpty(user))
        {
            string password = Password(typed, terminal, user);
            return (
                Read(() => Credential.OfUser(user, password)),
                new AuthenticationHeaderValue(
                    "Basic",
                    Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"))
                )
            );
        }

        return string.IsNullOrEmpty(secretFile)
            ? (null, null)
            : (
                Read(() =>
                    Credential.OfSecret(
                        SecretText.ReadFile(secretFile),
                        expectsProof: !SecretText.HasWildcard(secretFile)
                    )
                ),
                null
            );
    }

    private static Credential Read(Func<Credential> read)
    {
        try
        {
            return read();
        }
        catch (ArgumentException exception)
        {
            string message = ExceptionText.Of(exception);
            throw Failure.Usage($"{char.ToLowerInvariant(message[0])}{message[1..]}");
        }
    }

    private string Password(ParseResult typed, Terminal terminal, string user) =>
        Value(typed, terminal, _passwordFile, "GRAFT_PASSWORD_FILE") is { } path
            ? SecretText.ReadPassword(terminal, path, isNew: false)
            : SecretText.ReadVariable(terminal, "GRAFT_PASSWORD")
                ?? SecretText.Prompt(terminal, $"Password for {user}: ")
                ?? throw Failure.Usage($"--user {user} requires a password; use --password-file or set GRAFT_PASSWORD");

    private static string? Value(ParseResult typed, Terminal terminal, Option<string?> option, string variable) =>
        typed.GetValue(option) ?? (terminal.Variable(variable) is { Length: > 0 } text ? text : null);

    private static Option<string?> Text(
        string name,
        string description,
        string value,
        string? alias = null,
        bool isHidden = false
    )
    {
        var option = new Option<string?>(name)
        {
            Description = description,
            HelpName = value,
            Recursive = true,
            Hidden = isHidden,
        };
        if (alias is not null)
        {
            option.Aliases.Add(alias);
        }

        return option;
    }
}
