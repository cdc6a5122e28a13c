using System.Net;

namespace Graft.Cli;

/// <summary>
/// An HTML file that redirects a browser to a URL containing credentials. Any local user can read a process's
/// arguments, but only the owner can read this file.
/// </summary>
internal sealed class LoginPage : IDisposable
{
    private LoginPage(string path) => Path = path;

    internal string Path { get; }

    /// <param name="directory">
    /// The directory to write to. Sandboxed browsers, such as Ubuntu's, can only open non-hidden files in the user's
    /// home directory.
    /// </param>
    /// <param name="address">The URL to redirect to.</param>
    /// <exception cref="IOException">The file can't be written.</exception>
    /// <exception cref="UnauthorizedAccessException">Permission to write the file was denied.</exception>
    internal static LoginPage Write(string directory, string address)
    {
        string path = System.IO.Path.Combine(directory, $"graft-login-{System.IO.Path.GetRandomFileName()}.html");
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        using var file = new StreamWriter(path, options);
        file.Write(
            $"""
            <!doctype html>
            <meta charset="utf-8">
            <meta name="referrer" content="no-referrer">
            <meta http-equiv="refresh" content="0; url={WebUtility.HtmlEncode(address)}">
            <title>Graft</title>

            """
        );
        return new LoginPage(path);
    }

    public void Dispose() => File.Delete(Path);
}
