namespace Graft.Sqlite;

/// <summary>An extension that has passed the check at startup.</summary>
/// <param name="Label">The name and version.</param>
/// <param name="Code">The native code.</param>
/// <param name="Names">Its functions and modules, in lower case.</param>
internal sealed record LoadedExtension(string Label, ExtensionCode Code, IReadOnlySet<string> Names);
