// The theme and the language. Both follow the browser until the user chooses.

/** @returns {'en' | 'zh'} */
export function language() {
	return (localStorage.getItem('mosaic.language') ?? navigator.language).startsWith('zh') ? 'zh' : 'en';
}

/** @returns {'light' | 'dark'} */
export function theme() {
	const chosen = localStorage.getItem('mosaic.theme');
	if (chosen === 'light' || chosen === 'dark') return chosen;
	return matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
}

export function applyPreferences() {
	document.documentElement.lang = language() === 'zh' ? 'zh-CN' : 'en';
	document.documentElement.dataset.theme = localStorage.getItem('mosaic.theme') ?? '';
}

export function toggleLanguage() {
	localStorage.setItem('mosaic.language', language() === 'zh' ? 'en' : 'zh');
	applyPreferences();
}

export function toggleTheme() {
	localStorage.setItem('mosaic.theme', theme() === 'dark' ? 'light' : 'dark');
	applyPreferences();
}
