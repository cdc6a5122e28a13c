namespace Graft.Sqlite;

/// <summary>What an execution's file operations have reported. SQLite's own error often hides the cause.</summary>
/// <param name="SawFailure">Whether any operation has failed.</param>
/// <param name="IsOutOfSpace">Whether an operation has failed for lack of disk space.</param>
/// <param name="Cause">The exception behind the failure; null if there is none.</param>
internal readonly record struct FileFailure(bool SawFailure, bool IsOutOfSpace, Exception? Cause);
