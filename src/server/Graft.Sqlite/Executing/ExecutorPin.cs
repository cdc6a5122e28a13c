using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// A committed version of the database that stays readable until <paramref name="Lease"/> is disposed.
/// </summary>
/// <param name="Pages">The version's pages.</param>
/// <param name="Lease">Releases the version.</param>
/// <param name="Last">The last execution that the version includes.</param>
internal readonly record struct ExecutorPin(IPageSource Pages, IDisposable Lease, ExecutionId Last);
