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
    /// Creates a redactor for the token and password in environment variables, and for the contents of the token,
    /// password, cluster secret and TLS key files named by settings.
    /// </summary>
    internal static Redactor Of(params Settings[] settings)
    {
        var secrets = new List<string>();
        foreach (
            FoundSetting found in settings.SelectMany(static each =>
                SettingCatalog.All.Where(static setting => setting.IsSecret).SelectMany(each.FindAll)
            )
        )
        {
            secrets.Add(found.Value);
        }

        Setting[] files =
        [
            SettingCatalog.TokenFile,
            SettingCatalog.PasswordFile,
            SettingCatalog.SecretFile,
            SettingCatalog.Key,
        ];
        foreach (
            string path in settings
                .SelectMany(each => files.SelectMany(each.FindAll))
                .Select(static found => found.Value)
                .Distinct(StringComparer.Ordinal)
        )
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
    }

    internal string Clean(string text)
    {
        foreach (string secret in _secrets)
        {
            text = text.Replace(secret, Mark, StringComparison.Ordinal);
        }

        text = KeyBlock().Replace(text, Mark);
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
