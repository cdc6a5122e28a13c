using System.Security.Cryptography;
using System.Text;

namespace Graft.Network;

/// <summary>
/// A credential with which the dialing side authenticates. The password, token or secret itself never leaves this
/// process.
/// </summary>
public sealed class Credential
{
    /// <summary>
    /// The minimum length of a cluster secret, in characters. The secret must be randomly generated, because an
    /// eavesdropper can test guesses offline.
    /// </summary>
    public const int SecretLengthMin = 32;

    private const string TokenPrefix = "graft_";
    private const int TokenIdBytes = 6;
    private const int TokenSecretBytes = 24;

    // A server that requests fewer iterations could obtain a password hash that is easy to crack.
    private const int PasswordIterationsMin = 100_000;

    private readonly string _secret;

    private Credential(LoginKind kind, string name, string secret) => (Kind, Name, _secret) = (kind, name, secret);

    /// <summary>Gets the kind of credential.</summary>
    public LoginKind Kind { get; }

    /// <summary>Gets the user name, or the id of the token or secret.</summary>
    public string Name { get; }

    /// <summary>
    /// Whether mutual authentication is required: the other side must prove that it knows the secret too. If false, a
    /// server that requests no authentication is also accepted. True by default for a cluster secret.
    /// </summary>
    public bool ExpectsProof { get; init; }

    /// <summary>Creates a credential from a user name and password.</summary>
    /// <exception cref="ArgumentException">The name or password is empty, or the name is too long.</exception>
    public static Credential OfUser(string name, string password)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(password);
        return Encoding.UTF8.GetByteCount(name) <= Login.NameBytesMax
            ? new Credential(LoginKind.User, name, password)
            : throw new ArgumentException(
                $"The user name must be at most {Login.NameBytesMax} bytes long.",
                nameof(name)
            );
    }

    /// <summary>
    /// Creates a credential from a cluster secret, which must have at least <see cref="SecretLengthMin"/> characters.
    /// </summary>
    /// <exception cref="ArgumentException">The secret is too short.</exception>
    public static Credential OfSecret(string secret, bool expectsProof = true)
    {
        ArgumentNullException.ThrowIfNull(secret);
        return secret.Length >= SecretLengthMin
            ? new Credential(LoginKind.Secret, SecretId(secret), secret) { ExpectsProof = expectsProof }
            : throw new ArgumentException(
                $"The cluster secret must be at least {SecretLengthMin} randomly generated characters, but has only "
                    + $"{secret.Length}.",
                nameof(secret)
            );
    }

    /// <summary>Creates a credential from a token, in the form displayed when the token was created.</summary>
    /// <exception cref="ArgumentException">The string is not a Graft token.</exception>
    public static Credential OfToken(string token) =>
        TryReadToken(token, out string id, out string secret)
            ? new Credential(LoginKind.Token, id, secret)
            : throw new ArgumentException("The token is not a valid Graft token.", nameof(token));

    /// <summary>Generates a random token.</summary>
    /// <returns>The token to display once, the token's ID, and the verifier to store.</returns>
    public static (string Text, string Id, Verifier Verifier) NewToken()
    {
        string id = Convert.ToHexStringLower(Entropy.Bytes(TokenIdBytes));
        string secret = Convert.ToHexStringLower(Entropy.Bytes(TokenSecretBytes));
        return ($"{TokenPrefix}{id}_{secret}", id, Verifier.OfSecret(secret));
    }

    /// <summary>Tries to split a token into its id and secret.</summary>
    public static bool TryReadToken(string? token, out string id, out string secret)
    {
        string[] parts =
            token?.StartsWith(TokenPrefix, StringComparison.Ordinal) == true
                ? token[TokenPrefix.Length..].Split('_')
                : [];
        bool isToken = parts is [{ Length: 2 * TokenIdBytes }, { Length: 2 * TokenSecretBytes }];
        (id, secret) = isToken ? (parts[0], parts[1]) : ("", "");
        return isToken;
    }

    /// <summary>
    /// Returns a short id that distinguishes a secret from others that are valid at the same time. The id is a 32-bit
    /// hash, from which a randomly generated secret cannot be recovered.
    /// </summary>
    public static string SecretId(string secret) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"graft secret id {secret}")).AsSpan(0, 4));

    internal Login NewLogin() => new(Kind, Name, Entropy.Nonce());

    /// <summary>
    /// Derives the keys for a salt. Validates the iteration count, because the other side is not yet authenticated.
    /// </summary>
    /// <exception cref="IOException">
    /// The iteration count is low enough to expose the password, or excessively high.
    /// </exception>
    internal LoginKeys KeysFor(byte[] salt, int iterations)
    {
        if (iterations > Verifier.IterationsMax || (Kind == LoginKind.User && iterations < PasswordIterationsMin))
        {
            throw new IOException(
                $"Authentication was aborted before sending a proof: the server requested {iterations} hash "
                    + "iterations, which is outside the range that Graft uses."
            );
        }

        // A token or secret has one iteration, which costs about as much as a cache lookup.
        return Kind == LoginKind.User
            ? PasswordKeyCache.OfProcess.KeysFor(_secret, salt, iterations)
            : LoginKeys.Of(_secret, salt, iterations);
    }
}
