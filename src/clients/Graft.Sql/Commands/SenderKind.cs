namespace Graft.Sqlite;

/// <summary>How the sender of a command authenticated. The values are stored in the log.</summary>
internal enum SenderKind
{
    Anonymous = 0,
    Password = 1,
    Token = 2,
}
