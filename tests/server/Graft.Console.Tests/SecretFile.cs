using Graft.Server;

namespace Graft.Pages.Tests;

/// <summary>A temporary file with a cluster secret. It is deleted on disposal.</summary>
internal sealed class SecretFile : IDisposable
{
    private const string Secret = "a secret that only these tests have";

    internal SecretFile()
    {
        File.WriteAllText(Path, Secret);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(Path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
    }

    internal string Path { get; } = System.IO.Path.GetTempFileName();

    /// <summary>The URL fragment of the login link that <c>graft dashboard</c> prints.</summary>
    internal static string Login => $"#/login?t={Link}";

    /// <summary>A new single-use ticket for an administrator's login.</summary>
    internal static string Link => ConsoleLink.OfSecret(Secret, TimeProvider.System.GetUtcNow());

    public void Dispose() => File.Delete(Path);
}
