namespace Graft.Supervisor;

/// <summary>The pages to replicate so that the copy matches the database after a commit.</summary>
/// <param name="Local">The local committed state when the plan was made.</param>
/// <param name="IsAll">Whether all pages of that state are sent first.</param>
/// <param name="IsGivenBack">
/// Whether the previous commit's pages are sent first with their local contents, because the application may have
/// abandoned that commit.
/// </param>
/// <param name="MissingFrom">
/// If not 0, the first of the trailing pages that the copy lacks because the abandoned commit truncated the database.
/// </param>
/// <param name="FirstFrame">
/// The first of the frames that are sent next, up to <paramref name="LastFrame"/>. The range may be empty.
/// </param>
/// <param name="LastFrame">
/// The frame that the application is about to write or, for a repair, the last committed frame.
/// </param>
/// <param name="Size">The resulting database size, in pages.</param>
internal readonly record struct CommitPlan(
    WalState Local,
    bool IsAll,
    bool IsGivenBack,
    uint MissingFrom,
    uint FirstFrame,
    uint LastFrame,
    uint Size
);
