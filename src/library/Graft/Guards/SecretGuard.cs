using Graft.Network;

namespace Graft;

/// <summary>Admits nodes and clients that authenticate with the cluster secret, and grants them full access.</summary>
/// <remarks>
/// The file contains one secret per line. A node authenticates with the first and accepts all of them. Rotation
/// therefore takes three rolling restarts: append the new secret, move the new secret to the top, then remove the old
/// one.
/// </remarks>
internal sealed class SecretGuard : INodeGuard, IFactSource
{
    // Null for a pipe, which can be read only once.
    private readonly string? _path;
    private readonly Dictionary<string, Verifier> _accepted;
    private readonly Verifier _dummyVerifier = Verifier.OfSecret(Credential.NewToken().Text);

    /// <param name="path">The path of the secret file.</param>
    /// <exception cref="ArgumentException">
    /// The file cannot be read, contains no secret, or contains a secret that is too short.
    /// </exception>
    internal SecretGuard(string path)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            using var bytes = new MemoryStream();
            file.CopyTo(bytes);
            _path = file.CanSeek ? path : null;
            string[] secrets =
            [
                .. StrictTextReader
                    .Decode(bytes.ToArray())
                    .Split('\n', '\r')
                    .Select(static line => line.Trim())
                    .Where(static line => line.Length > 0 && !line.StartsWith('#')),
            ];
            Credential =
                secrets.Length > 0
                    ? Credential.OfSecret(secrets[0])
                    : throw new ArgumentException("The file contains no secret.", nameof(path));
            _accepted = secrets
                .Distinct(StringComparer.Ordinal)
                .ToDictionary(
                    static secret => Credential.OfSecret(secret).Name,
                    Verifier.OfSecret,
                    StringComparer.Ordinal
                );
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
        {
            throw new ArgumentException(
                $"SecretFile: cannot use the cluster secret in {path}. {exception.Message}",
                paramName: null,
                exception
            );
        }
    }

    public Credential Credential { get; }

    public NodeVitals AddFacts(NodeVitals vitals)
    {
        try
        {
            // The other nodes accept this node's secrets, so they are assumed to have the same ones.
            SecretGuard next = _path is null ? this : new SecretGuard(_path);
            bool isCompatible =
                _accepted.ContainsKey(next.Credential.Name) && next._accepted.ContainsKey(Credential.Name);
            return CredentialFileRules.ReplacedSecret.Set(vitals, isCompatible ? null : _path);
        }
        catch (ArgumentException exception)
        {
            return CredentialFileRules.SecretProblem.Set(vitals, exception.Message);
        }
    }

    public bool Asks(Login login) => true;

    // Use a dummy verifier for an unknown login, so that authentication fails exactly as for a wrong secret.
    public Verifier Find(Login login, string remote) => FindSecret(login) ?? _dummyVerifier;

    public void Tell(Login login, string remote, bool isProved) { }

    public HelloRefusal? Judge(Hello hello) =>
        hello is { Login: { } login, ProvedBy: { } proved } && proved.IsSameAs(FindSecret(login))
            ? null
            : new HelloRefusal(RefusalCode.Unauthorized, 0, 0, "Authentication with the cluster secret is required.");

    public void Admit(Hello caller, ushort method) { }

    public void AdmitBackup(Hello caller) { }

    public ReadOnlyMemory<byte> AdmitWrite(Hello caller, WriteForm form, ReadOnlyMemory<byte> command) => command;

    public ReadOnlyMemory<byte> AdmitQuery(Hello caller, ReadOnlyMemory<byte> query) => query;

    public ReadOnlyMemory<byte> Release(Hello caller, ReadOnlyMemory<byte> answer) => answer;

    private Verifier? FindSecret(Login login) =>
        login.Kind == LoginKind.Secret ? _accepted.GetValueOrDefault(login.Name) : null;
}
