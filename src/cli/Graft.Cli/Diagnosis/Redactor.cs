using System.Text.RegularExpressions;

namespace Graft.Cli;

/// <summary>
/// Removes credentials from text: every occurrence of a given secret of at least four characters, and common patterns
/// such as private keys, authorization headers and passwords in URLs.
/// </summary>
internal sealed partial class Redactor
{
    private const string Mark = "[redacted]";

    // Shorter secrets would match inside too many ordinary words.
    private const int LengthMin = 4;

    private readonly string[] _secrets;

    /// <param name="secrets">
    /// The secrets to remove. The longest are replaced first, so that replacing a shorter one cannot leave part of a
    /// longer one.
    /// </param>
    internal Redactor(IEnumerable<string> secrets) =>
        _secrets = [
            .. secrets
                .Select(static secret => secret.Trim())
                .Where(static secret => secret.Length >= LengthMin)
                .Distinct(StringComparer.Ordinal)
                .OrderByDescending(static secret => secret.Length),
        ];

    /// <summary>
    /// Creates a redactor for the secrets that a command can use: those in flags and environment variables, and in the
    /// files named by flags and settings.
    /// </summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="ofNodes">The settings of a node on this machine.</param>
    internal static Redactor Of(Invocation run, Settings ofNodes)
    {
        List<string> secrets = [.. SettingCatalog.All.Where(static setting => setting.IsSecret).SelectMany(ValuesOf)];
        foreach (string path in SettingCatalog.SecretFiles.SelectMany(ValuesOf).Distinct(StringComparer.Ordinal))
        {
            try
            {
                secrets.AddRange(File.ReadLines(path));
            }
            catch (Exception unread) when (unread is IOException or UnauthorizedAccessException)
            {
                // A secret that we can't read can't have leaked from here.
            }
        }

        return new Redactor(secrets);

        IEnumerable<string> ValuesOf(Setting setting) =>
            run
                .Settings.FindAll(setting)
                .Concat(ofNodes.FindAll(setting))
                .Select(static found => found.Value)
                .Concat(run.FlagValue(setting) is { Length: > 0 } flag ? [flag] : []);
    }

    internal string Clean(string text)
    {
        foreach (string secret in _secrets)
        {
            text = text.Replace(secret, Mark, StringComparison.Ordinal);
        }

        text = KeyBlock().Replace(TokenMask.Apply(text), Mark);
        text = Header().Replace(text, $"${{kind}}{Mark}");
        text = Property().Replace(text, $"${{name}}{Mark}\"");
        return Address().Replace(text, $"${{user}}{Mark}@");
    }

    // The input is untrusted, so use non-backtracking regexes.
    [GeneratedRegex(
        "-----BEGIN [A-Z ]*PRIVATE KEY-----[^-]*(-----END [A-Z ]*PRIVATE KEY-----)?",
        RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture,
        1000
    )]
    private static partial Regex KeyBlock();

    [GeneratedRegex(
        "(?<kind>(Bearer|Basic) +)[A-Za-z0-9+/=._~-]{4,}",
        RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture,
        1000
    )]
    private static partial Regex Header();

    [GeneratedRegex(
        "(?<name>\"([Pp]assword|[Tt]oken|[Ss]ecret)\" *: *\")[^\"]+\"",
        RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture,
        1000
    )]
    private static partial Regex Property();

    [GeneratedRegex(
        "(?<user>://[^/@:\\s\"]*:)[^/@\\s\"]+@",
        RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture,
        1000
    )]
    private static partial Regex Address();
}
