namespace Graft.Sqlite;

/// <summary>The conditions under which an account with table permissions may run a compiled statement.</summary>
/// <param name="KeepsViewsApart">See <see cref="SqliteConnection.KeepsViewsApart"/>.</param>
/// <param name="WritesHidden">See <see cref="BytecodePermissionCheck.WritesHidden"/>.</param>
internal readonly record struct StatementGrant(bool KeepsViewsApart, bool WritesHidden);
