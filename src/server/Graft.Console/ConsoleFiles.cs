using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Pages;

/// <summary>
/// The web console's static files, either embedded in the assembly or, during development, read from a directory.
/// </summary>
/// <remarks>
/// Each file is also available at <c>VERSION/PATH</c>, where <see cref="Version"/> is a hash of all files. The page
/// references its files by those paths, and modules import each other by relative paths. So a browser can cache them
/// indefinitely, and fetches all of them again when one changes.
/// </remarks>
internal sealed class ConsoleFiles
{
    /// <summary>The name of the main page.</summary>
    public const string Index = "index.html";

    private const int VersionLength = 12;

    private static readonly Lazy<ConsoleFiles> Embedded = new(static () => new ConsoleFiles(ReadResources()));

    private readonly Dictionary<string, ConsoleFile> _files;
    private readonly string? _directory;

    /// <summary>Creates a file set from in-memory content.</summary>
    /// <param name="files">The content of all files, keyed by path with forward slashes.</param>
    public ConsoleFiles(IReadOnlyDictionary<string, byte[]> files)
    {
        ArgumentNullException.ThrowIfNull(files);
        Version = VersionOf(files);
        _files = new Dictionary<string, ConsoleFile>(StringComparer.Ordinal);
        foreach ((string name, byte[] bytes) in files)
        {
            _files[name] = new ConsoleFile(name, name == Index ? WithVersion(bytes, Version, files.Keys) : bytes);
        }
    }

    private ConsoleFiles(string directory) =>
        (_directory, Version, _files) = (Path.GetFullPath(directory), "", [with(StringComparer.Ordinal)]);

    /// <summary>The files embedded in this assembly.</summary>
    /// <remarks>
    /// If the <c>GRAFT_UI_DIR</c> environment variable is set, a debug build instead reads the files from that
    /// directory on every request.
    /// </remarks>
    public static ConsoleFiles Current =>
        IsDebugBuild && Environment.GetEnvironmentVariable("GRAFT_UI_DIR") is { Length: > 0 } directory
            ? new ConsoleFiles(directory)
            : Embedded.Value;

    /// <summary>A hash that changes when any file changes. Empty if the files are read from a directory.</summary>
    public string Version { get; }

    /// <summary>Finds a file.</summary>
    /// <param name="path">The file's path, optionally prefixed with the version.</param>
    /// <param name="isFixed">Whether the content at this path is immutable.</param>
    /// <returns>The file, or null if it doesn't exist.</returns>
    public ConsoleFile? Find(string path, out bool isFixed)
    {
        ArgumentNullException.ThrowIfNull(path);
        isFixed = Version.Length > 0 && path.StartsWith($"{Version}/", StringComparison.Ordinal);

        // Accept any version prefix, so that a page loaded before an upgrade gets the current files.
        string name = BeginsWithVersion(path) ? path[(VersionLength + 1)..] : path;
        return _directory is null ? _files.GetValueOrDefault(name) : Read(_directory, name);
    }

    private static bool IsDebugBuild =>
#if DEBUG
        true;
#else
        false;
#endif

    private static bool BeginsWithVersion(string path) =>
        path.Length > VersionLength
        && path[VersionLength] == '/'
        && path.Take(VersionLength).All(char.IsAsciiHexDigitLower);

    private static ConsoleFile? Read(string directory, string name)
    {
        string path = Path.GetFullPath(Path.Combine(directory, name));
        return path.StartsWith(directory + Path.DirectorySeparatorChar, StringComparison.Ordinal) && File.Exists(path)
            ? new ConsoleFile(name, File.ReadAllBytes(path))
            : null;
    }

    private static Dictionary<string, byte[]> ReadResources()
    {
        Assembly assembly = typeof(ConsoleFiles).Assembly;
        var files = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        foreach (string name in assembly.GetManifestResourceNames())
        {
            using Stream resource = assembly.GetManifestResourceStream(name)!;
            byte[] bytes = new byte[resource.Length];
            resource.ReadExactly(bytes);

            // Windows builds use backslashes in resource names.
            files[name.Replace('\\', '/')] = bytes;
        }

        return files;
    }

    private static string VersionOf(IReadOnlyDictionary<string, byte[]> files)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach ((string name, byte[] bytes) in files.OrderBy(static file => file.Key, StringComparer.Ordinal))
        {
            hash.AppendData(Encoding.UTF8.GetBytes($"{name}\n{bytes.Length}\n"));
            hash.AppendData(bytes);
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset().AsSpan(0, VersionLength / 2));
    }

    private static byte[] WithVersion(byte[] page, string version, IEnumerable<string> names)
    {
        var text = new StringBuilder(Encoding.UTF8.GetString(page));
        foreach (string name in names)
        {
            text.Replace($"=\"{name}\"", $"=\"{version}/{name}\"");
        }

        return Encoding.UTF8.GetBytes(text.ToString());
    }
}
