namespace Graft.Server;

/// <summary>A condition on another option that must hold if a request uses an option.</summary>
/// <param name="Other">The name of the other option.</param>
/// <param name="Allows">Tests the other option's value, which is null if that option is absent or off.</param>
/// <param name="Text">The condition as a predicate in Markdown, for the OpenAPI document and the error.</param>
internal sealed record OptionRule(string Other, Func<string?, bool> Allows, string Text)
{
    internal static OptionRule Requires(string other) =>
        new(other, static value => value is not null, $"requires `{other}`");

    internal static OptionRule Requires(string other, string required) =>
        new(other, value => value == required, $"requires `{other}={required}`");

    internal static OptionRule Excludes(string other) =>
        new(other, static value => value is null, $"can't be combined with `{other}`");

    internal static OptionRule Excludes(string other, string excluded) =>
        new(other, value => value != excluded, $"can't be combined with `{other}={excluded}`");
}
