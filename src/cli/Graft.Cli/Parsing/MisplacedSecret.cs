using System.Buffers;
using System.CommandLine;
using System.CommandLine.Parsing;
using Graft.Archive;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Recognizes a secret that was passed in place of the path of its file.</summary>
internal static class MisplacedSecret
{
    // The length of a 128-bit key in hexadecimal.
    private const int KeyLengthMin = 32;

    private static readonly SearchValues<char> Base64 = SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="
    );

    /// <summary>Rejects such a value before a command can print it or save it in a configuration file.</summary>
    /// <exception cref="FailureException">A flag or setting for a secret file holds a secret.</exception>
    internal static void ThrowIfAny(ParseResult typed, Terminal terminal)
    {
        for (var command = typed.CommandResult; command is not null; command = command.Parent as CommandResult)
        {
            foreach (OptionResult flag in command.Children.OfType<OptionResult>())
            {
                string name = flag.Option.Name;
                if (
                    name.EndsWith("-file", StringComparison.Ordinal) && name != "--file"
                    || name.EndsWith("-key", StringComparison.Ordinal)
                )
                {
                    Check(name, flag.Tokens is [.., var last] ? last.Value : null);
                }
            }
        }

        foreach (Setting setting in SettingCatalog.SecretFiles)
        {
            Check(terminal.SourceOf(setting.Variable), terminal.Variable(setting.Variable));
        }
    }

    /// <summary>Returns a setting's value for display, without any secret, whether misplaced or not.</summary>
    internal static string Mask(Setting setting, string value) =>
        setting.IsSecret || (SettingCatalog.SecretFiles.Contains(setting) && IsSecret(value)) ? "***"
        : setting == SettingCatalog.Archive ? ArchiveUrl.WithoutSecrets(value)
        : value;

    /// <summary>Whether the name of a missing file should stay out of messages, because it may be a password.</summary>
    /// <remarks>A password has no recognizable form, so only values that have the form of a path are shown.</remarks>
    internal static bool MayBePassword(string path) =>
        !path.All(static each => char.IsAsciiLetterLower(each) || each is '-' or '_' or '/')
        && !Path.IsPathRooted(path)
        && !Directory.Exists(Path.GetDirectoryName(path))
        && !(Path.GetExtension(path) is [_, _, ..] extension && extension.Skip(1).All(char.IsAsciiLetterLower));

    private static void Check(string source, string? value)
    {
        if (value is not null && IsSecret(value))
        {
            throw Failure.Usage(
                $"{source}: expected the path of a file, but the value looks like a secret. Save the secret in a file, "
                    + "and specify that file"
            );
        }
    }

    private static bool IsSecret(string value) => HasFormOfSecret(value.Trim()) && !Path.Exists(value);

    private static bool HasFormOfSecret(string text) =>
        Credential.TryReadToken(text, out _, out _)
        || text.Contains("PRIVATE KEY-----", StringComparison.Ordinal)
        || (
            text.Length >= KeyLengthMin
            && !text.AsSpan().ContainsAnyExcept(Base64)
            && (text.EndsWith('=') || !text.Contains('/', StringComparison.Ordinal))
        );
}
