using System.Globalization;
using Graft.Network;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Graft;

/// <summary>
/// Detects configuration mistakes that the binder would silently ignore. For example, a node with a misspelled
/// <c>SecretFile</c> would accept any local client.
/// </summary>
internal sealed class GraftSectionValidator(IConfiguration section) : IValidateOptions<GraftOptions>
{
    public ValidateOptionsResult Validate(string? name, GraftOptions options)
    {
        string[] errors = [.. section.GetChildren().Select(ValidateKey).OfType<string>()];
        return errors.Length == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(errors);
    }

    private static string? ValidateKey(IConfigurationSection child)
    {
        if (Find(child, GraftSection.Names) is not { } known)
        {
            return DescribeUnknown(child, GraftSection.Names);
        }

        if (known == nameof(GraftOptions.Tls))
        {
            return child.Value is not null && !child.GetChildren().Any()
                ? $"{child.Path} must be a section with {nameof(TlsOptions.CertificatePath)}, but was '{child.Value}'."
                : child
                    .GetChildren()
                    .Select(static part =>
                        Find(part, GraftSection.TlsNames) is null
                            ? DescribeUnknown(part, GraftSection.TlsNames)
                            : DescribeNested(part)
                    )
                    .FirstOrDefault(static error => error is not null);
        }

        if (
            known is not (nameof(GraftOptions.Join) or nameof(GraftOptions.Peers))
            && DescribeNested(child) is { } nested
        )
        {
            return nested;
        }

        if (known == nameof(GraftOptions.DataDirectory) && child.Value is { } path)
        {
            string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
            return LiteralPath.FindProblem(path, home) is { } problem ? $"{child.Path}: {problem}." : null;
        }

        if (known == nameof(GraftOptions.Join) && child.Value is { Length: > 0 } text)
        {
            return $"{child.Path} must be a list of addresses, but was the string '{text}'. Use [\"{text}\"], or "
                + $"set the environment variable {child.Path.Replace(":", "__", StringComparison.Ordinal)}__0.";
        }

        // TimeSpan reads a number as days, and so does the first part of 48:00:00.
        string[] parts = child.Value?.Split(':') ?? [""];
        return
            GraftSection.IsTime(known)
            && int.TryParse(parts[0], CultureInfo.InvariantCulture, out int days)
            && (parts.Length == 1 || (parts.Length == 3 && days >= 24))
            ? $"{child.Path} must be a duration as hours:minutes:seconds; "
                + $"'{child.Value}' would be read as {days} days. "
                + "For example, 200 ms is 00:00:00.2, and 2 days is 2.00:00:00."
            : null;
    }

    private static string? DescribeNested(IConfigurationSection key) =>
        key.GetChildren().Any() ? $"{key.Path} must be a single value, but was a list or a section." : null;

    private static string? Find(IConfigurationSection child, IReadOnlyList<string> names) =>
        names.FirstOrDefault(name => string.Equals(name, child.Key, StringComparison.OrdinalIgnoreCase));

    private static string DescribeUnknown(IConfigurationSection child, IReadOnlyList<string> names) =>
        $"{child.Path} is not a valid node option. "
        + (
            Suggestions.For(child.Key, names) is [var nearest, ..]
                ? $"Did you mean {nearest}?"
                : $"Valid options are {string.Join(", ", names.Order(StringComparer.Ordinal))}."
        );
}
